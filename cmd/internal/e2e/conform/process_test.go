//go:build slow

package conform

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// A program is Wrangler or Ringfence, in the directory of a project.
type program struct {
	t         *testing.T
	dir       string
	argv, env []string
	log       *testLog
	flags     map[string][]string // further ones, by the command
}

func (p *program) makeCommand(args []string) *exec.Cmd {
	args = slices.Concat(args[:1], p.flags[args[0]], args[1:])
	c := exec.CommandContext(p.t.Context(), p.argv[0], slices.Concat(p.argv[1:], args)...)
	// The user's own variables could select an environment, an account or a cluster.
	c.Env = append([]string{"PATH=" + os.Getenv("PATH"), "TZ=UTC"}, p.env...)
	c.Dir, c.Stdout, c.Stderr = p.dir, p.log, p.log
	local.BindToParent(c)
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) } // so it ends its children
	c.WaitDelay = 20 * time.Second
	return c
}

// serve starts `dev`, and waits until its output matches ready.
func (p *program) serve(script transcript, ready string, args ...string) {
	flags, _ := script.find("dev")
	p.start(ready, slices.Concat([]string{"dev"}, args, flags)...)
}

// start runs a command until stop is called or the test ends, and waits until its output matches
// ready.
func (p *program) start(ready string, args ...string) (stop func()) {
	before := len(p.log.String())
	c, ended := p.makeCommand(args), make(chan struct{})
	must(p.t, c.Start())
	go func() {
		_ = c.Wait() // the test's context interrupts it
		close(ended)
	}()
	p.t.Cleanup(func() { <-ended })
	pattern, limit := regexp.MustCompile(ready), time.After(3*patience)
	for !pattern.MatchString(p.log.String()[before:]) {
		select {
		case <-p.log.grown:
		case <-ended:
			p.t.Fatalf("%s has ended before it served", args[0])
		case <-limit:
			p.t.Fatalf("%s has not started in time", args[0])
		}
	}
	return func() {
		_ = c.Cancel() // it may have ended already
		<-ended
	}
}

// find returns the group of a pattern in the output so far.
func (p *program) find(pattern string) string {
	m := regexp.MustCompile(pattern).FindStringSubmatch(p.log.String())
	if m == nil {
		p.t.Fatalf("dev has not printed %s", pattern)
	}
	return m[1]
}

// makeRunner returns a function that runs a command with further flags, and returns its output.
func (p *program) makeRunner(flags ...string) func([]string) ([]byte, error) {
	return func(args []string) ([]byte, error) {
		c := p.makeCommand(slices.Concat(args, flags))
		c.Stdout = nil
		return c.Output()
	}
}

// newNode returns Node.js with the telemetry of all packages turned off, and a home of its own.
// That also holds the registry in which Wrangler's Workers of one machine find each other.
func newNode(t *testing.T, dir, packages string, args ...string) *program {
	home := t.TempDir()
	return &program{t: t, dir: dir, log: newLog(t),
		argv: append([]string{"node", "--no-warnings"}, args...),
		env: []string{"HOME=" + home, "TMPDIR=" + home, "CI=1", "NO_COLOR=1", "DO_NOT_TRACK=1",
			"WRANGLER_SEND_METRICS=false", "WRANGLER_SEND_ERROR_REPORTS=false",
			"WRANGLER_HIDE_BANNER=true", "CLOUDFLARE_CF_FETCH_ENABLED=false",
			"CHECKPOINT_DISABLE=1", "ASTRO_TELEMETRY_DISABLED=1", "NUXT_TELEMETRY_DISABLED=1",
			"NEXT_TELEMETRY_DISABLED=1", "NODE_COMPILE_CACHE=" + filepath.Join(packages, "compiled")}}
}

func newWrangler(t *testing.T, dir, packages string) *program {
	return newNode(t, dir, packages,
		filepath.Join(packages, "node_modules/wrangler/wrangler-dist/cli.js"))
}

// startWrangler runs a project under `wrangler dev`, which needs neither network nor account.
func startWrangler(t *testing.T, p project) target {
	w, state := newWrangler(t, p.copyFiles(t), *npm), "--persist-to="+t.TempDir()
	if p.name == "pages" {
		w.argv = append(w.argv, "pages")
	}
	w.serve(p.script, `Ready on .*\n`, "--local", state, "--ip=127.0.0.1",
		"--port=0", "--inspector-port=0")
	return target{url: w.find(`Ready on (\S+)`), cronPath: "/cdn-cgi/local/scheduled",
		run: w.makeRunner("--local", state)}
}

// asProgram turns the binary of the slow tests into Ringfence: see TestMain.
const asProgram = "RINGFENCE_TEST_AS_PROGRAM"

func newRingfence(t *testing.T, dir string) *program {
	exe, err := os.Executable()
	must(t, err)
	choice := addNodeJS("--engine=" + *engine)
	return &program{t: t, dir: dir, log: newLog(t), argv: []string{exe},
		env:   []string{"HOME=" + t.TempDir(), asProgram + "=1"},
		flags: map[string][]string{"dev": choice, "deploy": choice, "gateway": addNodeJS()}}
}

// addNodeJS returns the flags of a command that runs Workers, with that of -conform.nodejs.
func addNodeJS(flags ...string) []string {
	if *nodeJS != "" {
		return append(flags, "--nodejs="+*nodeJS)
	}
	return flags
}

// startDev runs a project under `ringfence dev`.
func startDev(t *testing.T, p project) target {
	r := newRingfence(t, p.copyFiles(t))
	r.serve(p.script, "tarted in ", "--base-port=0")
	return target{url: r.find(`Web port: (\S+)/\n`), cronPath: "/cdn-cgi/handler/scheduled",
		run: r.makeRunner("--server", r.find(`--server (\S+)\n`))}
}
