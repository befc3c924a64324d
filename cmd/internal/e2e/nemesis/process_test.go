//go:build linux && slow

package nemesis

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
)

// process is one node, which can be ended and started again. Its log covers all runs.
type process struct {
	c      *cluster
	number int // number of its namespace and address, from 1
	args   []string
	log    string
	disk   *rig.Image // nil if its directory is on the machine's own disk
	hosts  string     // a file that replaces /etc/hosts; optional

	*cmdtest.Process // its last run
}

func (p *process) start(t *testing.T) {
	t.Helper()
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	fmt.Fprintf(log, "--- started at %s\n", time.Now().Format(time.StampMilli))

	cmd := exec.Command(p.c.binary, p.args...)
	if p.disk != nil {
		p.disk.Mount(cmd)
	}
	if p.hosts != "" {
		rig.ReplaceFile(cmd, "/etc/hosts", p.hosts)
	}
	// The last release knows no --insecure, and only warns of the variable.
	cmd.Env = append(append(os.Environ(), "RINGFENCE_INSECURE=1"), p.c.env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}

	// A node outlives the subtest that restarts it.
	if p.Process, err = cmdtest.Launch(p.host().Enter(cmd), log); err != nil {
		t.Fatalf("node %d: %v", p.number, err)
	}
}

func (p *process) kill(t *testing.T) {
	t.Helper()
	p.running(t)
	p.Halt(os.Kill)
}

func (p *process) running(t *testing.T) {
	t.Helper()
	if !p.Runs() {
		t.Fatalf("node %d has ended by itself: %v; see %s", p.number, p.Cmd.ProcessState, p.log)
	}
}

// stop asks the process to stop, and fails unless its exit code is 0.
func (p *process) stop(t *testing.T) {
	t.Helper()
	p.running(t)
	p.Signal(syscall.SIGTERM)
	if !p.EndsWithin(30 * time.Second) {
		t.Fatalf("node %d runs on 30 s after SIGTERM; see %s", p.number, p.log)
	}
	if code := p.Cmd.ProcessState.ExitCode(); code != 0 {
		t.Errorf("node %d ended with code %d after SIGTERM; see %s", p.number, code, p.log)
	}
}

// wantEnd fails unless the process ends by itself with the exit code, and the end of its log
// contains the given texts.
func (p *process) wantEnd(t *testing.T, limit time.Duration, code int, words ...string) {
	t.Helper()
	if !p.EndsWithin(limit) {
		t.Fatalf("node %d still runs after %v; see %s", p.number, limit, p.log)
	}
	b, err := os.ReadFile(p.log)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(string(b)), "\n")
	last := lines[len(lines)-1]
	if got := p.Cmd.ProcessState.ExitCode(); got != code {
		t.Errorf("node %d ended with code %d, want %d: %s", p.number, got, code, last)
	}
	for _, w := range words {
		if !strings.Contains(last, w) {
			t.Errorf("node %d ended with %q; it should say %q", p.number, last, w)
		}
	}
}

func (p *process) waitServing(t *testing.T) {
	t.Helper()
	if !p.servesWithin(40 * time.Second) {
		p.running(t)
		t.Fatalf("node %d does not serve; see %s", p.number, p.log)
	}
}

// servesWithin waits until the node says that it serves, or ends.
func (p *process) servesWithin(limit time.Duration) bool {
	return p.Out.Wait(time.After(limit), p.Ended, "serving at ")
}
