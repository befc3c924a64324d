//go:build slow

package setupcmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// The step containers runs the nodes of --setup. These tests have the unusual starts.

func (s *server) setUpItself(args ...string) cmdtest.Outcome {
	return cmdtest.Run(s.t, append([]string{"node", "--setup", s.dir, "--listen", s.Listen,
		"--web", s.Web, "--shards=2", "--timing=slow"}, args...)...)
}

func TestSelfSetupLeavesTheFilesOfOthersAlone(t *testing.T) {
	for _, name := range []string{"tls/ca.key", "node/mine", "FORMAT", "data/FORMAT"} {
		s := newServer(t)
		check(t, os.MkdirAll(filepath.Dir(s.path(name)), 0o700))
		check(t, os.WriteFile(s.path(name), nil, 0o600))

		unchanged := s.keepFiles()
		fails(t, s.setUpItself(), "not from --setup")
		unchanged()
	}
}

func TestSelfSetupRefusesWrongSettingsBeforeItWrites(t *testing.T) {
	s := newServer(t)
	check(t, os.MkdirAll(s.dir, 0o700))
	defer s.keepFiles()()

	fails(t, s.setUpItself("--join", s.Gossip), "leave --join out")
	fails(t, s.setUpItself("--data", t.TempDir()), "for --data")
	t.Setenv(shell.NameEnv, "https://localhost")
	fails(t, s.setUpItself(), "not a DNS name")
}

func TestSelfSetupKeepsItsAuthorityAfterAKill(t *testing.T) {
	s := newServer(t)
	fails(t, s.setUpItself("--move-pause=0"), "--move-pause")
	authority := s.read("tls/ca.crt")

	// So a kill leaves it, just after the data has appeared.
	early := strings.Replace(s.read("setup.json"), `"founded": true`, `"founded": false`, 1)
	check(t, os.WriteFile(s.path("setup.json"), []byte(early), 0o600))
	s.node = cmdtest.Start(t, cmdtest.Command(t.Context(), "node", "--setup", s.dir,
		"--listen", s.Listen, "--web", s.Web), nil)
	s.node.AwaitLine(t, "Run this in your project")
	if s.read("tls/ca.crt") != authority {
		t.Error("the second start has replaced the CA")
	}
}

func TestSelfSetupLogsNoToken(t *testing.T) {
	s := newServer(t)
	s.node = cmdtest.Start(t, cmdtest.Command(t.Context(), "node", "--setup", s.dir,
		"--listen", s.Listen, "--web", s.Web, "--shards=2", "--timing=slow"), nil)
	s.node.AwaitLine(t, "If you reach the node")
	log := s.node.Out.String()
	if strings.Contains(log+s.read("setup.json"), "rf1_") {
		t.Errorf("the log or setup.json has a token:\n%s", log)
	}

	// Within the image, commands find these flags by themselves.
	_, command, _ := strings.Cut(log, " /ringfence ")
	command, _, _ = strings.Cut(command, ")")
	created := cmdtest.Run(t, append(strings.Fields(command), "--server", s.Listen,
		"--tls", s.path("tls"))...)
	created.Want(t, 0)
	t.Setenv(shell.LoginEnv, strings.TrimSpace(created.Stdout))
	cmdtest.Run(t, "token", "list", "--server", s.Listen).Want(t, 0)
}

func TestSelfSetupFoundsNoSecondCluster(t *testing.T) {
	s := newServer(t)
	fails(t, s.setUpItself("--move-pause=0"), "--move-pause")
	check(t, os.RemoveAll(s.path("node")))
	fails(t, s.setUpItself(), "had a cluster")
}

func writeTokenFile(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "token")
	check(t, os.WriteFile(path, []byte(strings.Repeat("0123456789abcdef", 4)), 0o600))
	return path
}

func TestNodeWithATokenFileIgnoresTheRestOfItsVolume(t *testing.T) {
	for name, prepare := range map[string]func(*server) error{
		"unlistable": func(s *server) error { return os.Chmod(s.dir, 0o300) },
		"foreign file": func(s *server) error {
			return os.WriteFile(s.path("setup.json"), []byte(`{"theme": "dark"}`), 0o600)
		},
		"unreadable file": func(s *server) error { return os.WriteFile(s.path("setup.json"), nil, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t)
			check(t, os.MkdirAll(s.path("node"), 0o700))
			check(t, prepare(s))
			defer func() { check(t, os.Chmod(s.dir, 0o700)) }()

			s.node = cmdtest.Start(t, cmdtest.Command(t.Context(), "node", "--setup", s.dir,
				"--data", s.path("node"), "--listen", s.Listen, "--shards=2",
				"--admin-token-file", writeTokenFile(t)), nil)
			s.node.AwaitLine(t, "serving at")
		})
	}
}

func TestTokenFileDoesNotHideDamagedSettings(t *testing.T) {
	s := newServer(t)
	fails(t, s.setUpItself("--move-pause=0"), "--move-pause")
	check(t, os.WriteFile(s.path("setup.json"), nil, 0o600))
	fails(t, s.setUpItself("--admin-token-file", writeTokenFile(t)), "is damaged")
}
