//go:build slow

package setupcmd_test

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringfence/ringfence/cmd"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	_ "github.com/ringfence/ringfence/cmd/workers"
	"github.com/ringfence/ringfence/node/ops"
)

func TestMain(m *testing.M) {
	if cmdtest.BecomeProgram() {
		cmd.Main()
	}
	os.Exit(m.Run())
}

// server is a directory for --dir, with ports on loopback.
type server struct {
	t *testing.T
	local.Addrs
	dir  string
	node *cmdtest.Process
}

var portsTried atomic.Int32

// newServer needs consecutive ports, so it looks below those that the system hands out.
func newServer(t *testing.T) *server {
	for range 100 {
		base := 10000 + (os.Getpid()*100+int(portsTried.Add(1)))%2000*local.PortStep
		if at, err := local.Ports(1, base, true); err == nil && at[0].Web != "" {
			return &server{t: t, Addrs: at[0], dir: filepath.Join(t.TempDir(), "server")}
		}
	}
	t.Fatal("no ports are free")
	return nil
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func says(t *testing.T, text string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in:\n%s", want, text)
		}
	}
}

// fails checks an error that may follow the plan.
func fails(t *testing.T, o cmdtest.Outcome, wants ...string) {
	t.Helper()
	if o.Code == 0 {
		t.Fatalf("%s succeeded:\n%s", o.Line, o.Stdout)
	}
	says(t, o.Stderr, wants...)
}

func succeeds(t *testing.T, o cmdtest.Outcome) cmdtest.Outcome {
	t.Helper()
	if o.Code != 0 {
		t.Fatalf("%s: exit code %d:\n%s%s", o.Line, o.Code, o.Stdout, o.Stderr)
	}
	return o
}

func (s *server) path(name string) string { return filepath.Join(s.dir, name) }

func (s *server) read(name string) string {
	b, err := os.ReadFile(s.path(name))
	check(s.t, err)
	return string(b)
}

func (s *server) setup(args ...string) cmdtest.Outcome {
	common := []string{"setup", "--dir", s.dir, "--listen", s.Listen, "--web", s.Web}
	if !slices.Contains(args, "--join") {
		common = append(common, "--acme=off")
	}
	return cmdtest.Run(s.t, append(common, args...)...)
}

func (s *server) found(args ...string) cmdtest.Outcome {
	s.t.Helper()
	return succeeds(s.t, s.setup(append([]string{"localhost", "--shards", "4", "--timing", "slow"},
		args...)...))
}

var execStart = regexp.MustCompile(`(?m)^ExecStart=\S+ (.*)$`)

func (s *server) readArgs() []string {
	return strings.Fields(execStart.FindStringSubmatch(s.read("ringfence.service"))[1])
}

func (s *server) launch() {
	s.node = cmdtest.Start(s.t, cmdtest.Command(s.t.Context(), s.readArgs()...), nil)
}

func (s *server) start() {
	s.t.Helper()
	s.launch()
	s.node.AwaitLine(s.t, "web port at ")
	s.node.AwaitLine(s.t, "serving at ")
}

func (s *server) run(args ...string) cmdtest.Outcome {
	return cmdtest.Run(s.t, append(args, "--server", s.Listen, "--tls", s.path("tls"))...)
}

func (s *server) readStatus() (status ops.Status) {
	s.t.Helper()
	s.run("status", "--json").Decode(s.t, &status)
	return status
}

func (s *server) createNodeToken(name string) string {
	s.t.Helper()
	return strings.TrimSpace(succeeds(s.t, s.run("token", "create", name, "--role", "node")).Stdout)
}

// keepFiles returns a function that fails if a file outside the data has been written since.
func (s *server) keepFiles() func() {
	list := func() map[string]string {
		all := map[string]string{}
		check(s.t, filepath.WalkDir(s.dir, func(path string, e fs.DirEntry, err error) error {
			if path == s.path("node") {
				return fs.SkipDir
			} else if err != nil || e.IsDir() {
				return err
			}
			info, err := e.Info()
			if err == nil {
				all[path] = info.ModTime().String()
			}
			return err
		}))
		return all
	}
	before := list()
	return func() {
		s.t.Helper()
		if after := list(); !maps.Equal(before, after) {
			s.t.Errorf("the files have changed from\n%v\nto\n%v", before, after)
		}
	}
}

var loginLine = regexp.MustCompile(` login (rf1_\S+)\n`)
