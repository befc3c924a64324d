package cmdtest

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// Patience is long enough to compile a program on a busy machine.
const Patience = 5 * time.Minute

// Process is a command that keeps running.
type Process struct {
	Cmd   *exec.Cmd
	Out   *Output
	Ended <-chan struct{} // closed when it has ended, and all its output is written

	stderr io.Writer // shown when a test fails
}

// Launch starts a command that outlives a test. The caller must end it. If stderr is nil, Out has
// both streams.
func Launch(c *exec.Cmd, stderr io.Writer) (*Process, error) {
	p := &Process{Cmd: c, Out: NewOutput(), stderr: stderr}
	if stderr == nil {
		stderr = p.Out
	}
	c.Stdout, c.Stderr = p.Out, stderr
	running, err := local.StartProcess(c, nil, nil)
	if err != nil {
		return nil, err
	}
	p.Ended = running.Done
	return p, nil
}

// Start is Launch for a command that is killed when the test ends.
func Start(t *testing.T, c *exec.Cmd, stderr io.Writer) *Process {
	t.Helper()
	p, err := Launch(c, stderr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Halt(os.Kill) })
	return p
}

// String returns the arguments and the output so far.
func (p *Process) String() string {
	text := fmt.Sprintf("%q:\n%s", p.Cmd.Args[1:], p.Out)
	if kept, ok := p.stderr.(fmt.Stringer); ok {
		text += kept.String()
	}
	return text
}

// AwaitLine waits for a line with the text, and returns what follows the text on it.
func (p *Process) AwaitLine(t *testing.T, text string) string {
	t.Helper()
	if !p.Out.Wait(time.After(Patience), p.Ended, text) {
		t.Fatalf("no line has %q; %s", text, p)
	}
	_, rest, _ := strings.Cut(p.Out.String(), text)
	rest, _, _ = strings.Cut(rest, "\n")
	return rest
}

// End sends a signal. The process must then exit with code 0 within a minute, or it is killed.
func (p *Process) End(s os.Signal) error {
	if err := p.Cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	if !p.EndsWithin(time.Minute) {
		_ = p.Cmd.Process.Kill()
		return fmt.Errorf("it did not stop; %s", p)
	}
	if !p.Cmd.ProcessState.Success() {
		return fmt.Errorf("it ended with %v; %s", p.Cmd.ProcessState, p)
	}
	return nil
}

// Terminate sends SIGTERM to a running process, and fails unless it exits with code 0.
func (p *Process) Terminate(t *testing.T) {
	t.Helper()
	p.CheckRunning(t)
	if err := p.End(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
}

// Interrupt is Terminate with Ctrl-C.
func (p *Process) Interrupt(t *testing.T) {
	t.Helper()
	p.CheckRunning(t)
	if err := p.End(os.Interrupt); err != nil {
		t.Error(err)
	}
}

// Kill ends a running process at once.
func (p *Process) Kill(t *testing.T) {
	t.Helper()
	p.CheckRunning(t)
	p.Halt(os.Kill)
}

// CheckRunning fails if the process has ended.
func (p *Process) CheckRunning(t *testing.T) {
	t.Helper()
	if !p.Runs() {
		t.Fatalf("it has ended by itself, with %v; %s", p.Cmd.ProcessState, p)
	}
}

// Runs reports whether the process has started, and not ended. p may be nil.
func (p *Process) Runs() bool {
	if p == nil {
		return false
	}
	select {
	case <-p.Ended:
		return false
	default:
		return true
	}
}

// Signal sends a signal, if the process runs.
func (p *Process) Signal(s os.Signal) {
	if p.Runs() {
		_ = p.Cmd.Process.Signal(s) // it may just have ended
	}
}

// Halt sends a signal, if the process runs, and waits for its end with any exit code.
func (p *Process) Halt(s os.Signal) {
	if p.Runs() {
		p.Signal(s)
		<-p.Ended
	}
}

// EndsWithin waits for the end of the process, and reports false after the limit.
func (p *Process) EndsWithin(limit time.Duration) bool {
	select {
	case <-p.Ended:
		return true
	case <-time.After(limit):
		return false
	}
}
