package workerstest

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	_ "github.com/ringfence/ringfence/cmd/workers"
)

// TestMain also is a program that imports the package.
// goClassesEnv names the entry of goClasses that the nodes of a test have beside the built-in ones.
const goClassesEnv = "TEST_GO_CLASSES"

var goClasses = map[string][]actor.Class{}

func TestMain(m *testing.M) {
	if cmdtest.BecomeProgram() {
		cmd.App{Classes: goClasses[os.Getenv(goClassesEnv)]}.Main()
	}
	os.Exit(m.Run())
}

const patience = cmdtest.Patience

// manual is the folder of the pages for Workers.
const manual = "../../../workers/"

type files map[string]string

// save writes files as careful editors do: under another name, and then by renaming.
func save(t *testing.T, dir string, all files) {
	t.Helper()
	for name, text := range all {
		file := filepath.Join(dir, name)
		check(t, os.MkdirAll(filepath.Dir(file), 0o755))
		draft := filepath.Join(t.TempDir(), "draft")
		check(t, os.WriteFile(draft, []byte(text), 0o644))
		check(t, os.Rename(draft, file))
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func program(t *testing.T, dir string, args ...string) *exec.Cmd {
	c := cmdtest.Command(t.Context(), args...)
	c.Dir = dir
	return c
}

// process is a command that keeps running, or only the web port of one.
type process struct {
	*cmdtest.Process
	t *testing.T

	server, url string // of `dev`
	seen        int    // how much of the output wait has passed
}

func start(t *testing.T, dir string, args ...string) *process {
	t.Helper()
	p := &process{Process: cmdtest.Start(t, program(t, dir, args...), nil), t: t}
	t.Cleanup(func() {
		if t.Failed() || testing.Verbose() {
			t.Log(p.Process)
		}
	})
	return p
}

func startDev(t *testing.T, dir string, args ...string) *process {
	t.Helper()
	p := start(t, dir, append([]string{"dev", "--base-port", "0"}, args...)...)
	p.server, p.url = p.find(`--server (\S+)\n`), p.find(`Web port: (\S+)/\n`)
	p.wait("tarted in ")
	return p
}

func (p *process) output() string { return p.Out.String() }

func (p *process) until(what string, done func() bool) {
	p.t.Helper()
	cmdtest.EventuallyWithin(p.t, patience, what, func() bool {
		if done() {
			return true
		}
		if p.Process != nil {
			p.CheckRunning(p.t)
		}
		return false
	})
}

// find waits for a pattern anywhere in the output, and returns its group.
func (p *process) find(pattern string) string {
	p.t.Helper()
	var m []string
	p.until(pattern, func() bool {
		m = regexp.MustCompile(pattern).FindStringSubmatch(p.output())
		return m != nil
	})
	return m[len(m)-1]
}

// wait waits for a text after the one that it has last waited for.
func (p *process) wait(text string) {
	p.t.Helper()
	p.until(text, func() bool { return strings.Contains(p.output()[p.seen:], text) })
	p.seen += strings.Index(p.output()[p.seen:], text) + len(text)
}

func (p *process) get(path string) string {
	p.t.Helper()
	r, err := http.Get(p.url + path)
	check(p.t, err)
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	check(p.t, err)
	return string(body)
}

// answers fails unless a path has this answer now.
func (p *process) answers(path, want string) {
	p.t.Helper()
	if got := p.get(path); got != want {
		p.t.Fatalf("GET %s: got %q, want %q", path, got, want)
	}
}

// comesTo waits until a path has this answer.
func (p *process) comesTo(path, want string) {
	p.t.Helper()
	began := time.Now()
	p.until(path+" to answer "+want, func() bool { return p.get(path) == want })
	p.t.Logf("%s answered %q after %v", path, want, time.Since(began).Round(time.Millisecond))
}

func (p *process) calls(want string, args ...string) {
	p.t.Helper()
	args = append([]string{"call", "--server", p.server}, args...)
	out, err := program(p.t, "", args...).Output()
	if got := strings.TrimSpace(string(out)); err != nil || got != want {
		p.t.Fatalf("%s: got %s, %v; want %s", args, got, err, want)
	}
}

// stop ends it as Ctrl-C does.
func (p *process) stop() {
	p.t.Helper()
	p.Interrupt(p.t)
}
