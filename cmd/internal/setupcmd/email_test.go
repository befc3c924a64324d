//go:build slow

package setupcmd_test

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/store/backup"
)

func TestTheRelaysPasswordIsOnlyInItsFile(t *testing.T) {
	relay, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer relay.Close()
	flags := []string{"--", "--email-domains", "a.test", "--lmtp", "127.0.0.1:0",
		"--email-bounces", "bounces@a.test", "--email-relay", "smtp://ann@" + relay.Addr().String()}
	a, b := newServer(t), newServer(t)
	fails(t, a.setup(append([]string{"localhost"}, flags...)...), "needs a password")

	file := filepath.Join(t.TempDir(), "password")
	check(t, os.WriteFile(file, []byte("old sesame\n"), 0o600))
	withFile := append(flags, "--email-password-file", file)
	shown := a.found(withFile...).Stdout
	says(t, a.read("email.password"), "old sesame")
	isUnchanged := a.keepFiles()
	a.found(withFile...)
	a.found(flags...)
	a.found()
	isUnchanged()

	t.Setenv("RINGFENCE_EMAIL_PASSWORD", "new sesame")
	a.found()
	t.Setenv("RINGFENCE_EMAIL_PASSWORD", "")
	a.start()
	shown += succeeds(t, b.setup("--join", a.createNodeToken("b"))).Stdout

	for _, s := range []*server{a, b} {
		unit := s.read("ringfence.service")
		says(t, unit, flags...)
		says(t, unit, "--email-password-file "+s.path("email.password"))
		says(t, s.read("email.password"), "new sesame")
		shown += unit + s.read("setup.json") + s.read("node.env")
	}
	if strings.Contains(shown+a.node.String(), "sesame") {
		t.Errorf("the password is shown:\n%s%s", shown, a.node)
	}
}

func TestSetupSavesNoLMTPThatStopsTheNode(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	s.found()
	setup := func(lmtp string) cmdtest.Outcome {
		return s.setup("localhost", "--", "--email-domains", "a.test", "--lmtp", lmtp)
	}

	isUnchanged := s.keepFiles()
	setup("unix:/run/lmtp").Want(t, shell.ExitError, "want HOST:PORT")
	for _, addr := range []string{s.Web, s.Listen, s.Gossip, s.HTTP} {
		_, port, _ := net.SplitHostPort(addr)
		for _, host := range []string{"127.0.0.1", ""} {
			setup(host+":"+port).Want(t, shell.ExitError, "pass another --lmtp")
		}
	}
	isUnchanged()

	_, port, _ := net.SplitHostPort(s.Web)
	succeeds(t, setup("127.0.0.2:"+port))
	s.start()
}

func TestSetupCopiesABackupKeyAsUTF8(t *testing.T) {
	t.Parallel()
	key, err := backup.GenerateKey()
	check(t, err)
	wide := []byte{0xff, 0xfe}
	for _, b := range []byte(key + "\r\n") {
		wide = append(wide, b, 0)
	}
	file := filepath.Join(t.TempDir(), "key")
	check(t, os.WriteFile(file, wide, 0o600))

	s := newServer(t)
	s.found()
	s.found("--backup", t.TempDir(), "--backup-key-file", file)
	says(t, s.read("backup.key"), strings.TrimSpace(key))
	_, err = backup.ReadKeys(s.path("backup.key"))
	check(t, err)
}
