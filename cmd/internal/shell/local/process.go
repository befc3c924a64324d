package local

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// TLSEnv is the environment variable that sets the default of --tls.
const TLSEnv = "RINGFENCE_TLS"

// StopDelayEnv is the environment variable that sets the default of --stop-delay.
const StopDelayEnv = "RINGFENCE_STOP_DELAY"

// Command returns a command that ends with this process. It does not inherit TLSEnv, which names
// the user's certificate for another cluster, nor StopDelayEnv, because StopLimit allows no delay.
func Command(exe string, args ...string) *exec.Cmd {
	c := exec.Command(exe, args...)
	c.Env = slices.DeleteFunc(os.Environ(), func(s string) bool {
		return strings.HasPrefix(s, TLSEnv+"=") || strings.HasPrefix(s, StopDelayEnv+"=")
	})
	BindToParent(c)
	return c
}

// Process is one run of a program.
type Process struct {
	Done <-chan struct{} // closed when the process has ended and its output is read
	Err  error           // nil means exit code 0; set before Done is closed

	cmd *exec.Cmd
}

// StartProcess starts c, and passes each line of its output to stdout or stderr, with the line end.
// It splits lines that are too long. A nil function leaves that stream as c has it.
func StartProcess(c *exec.Cmd, stdout, stderr func(line string)) (*Process, error) {
	done, started := make(chan struct{}), make(chan error)
	p := &Process{Done: done, cmd: c}
	go func() {
		// The kernel kills a child when the thread that started it ends. So this goroutine holds
		// its thread for as long as the child runs.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(done)
		defer readLines(&c.Stdout, stdout)()
		defer readLines(&c.Stderr, stderr)()
		err := c.Start()
		started <- err
		if err != nil {
			return
		}
		if err := c.Wait(); !errors.Is(err, exec.ErrWaitDelay) {
			p.Err = err
		}
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

// readLines sets a stream to a writer that passes lines to take. finish waits for the last line.
func readLines(stream *io.Writer, take func(string)) (finish func()) {
	if take == nil {
		return func() {}
	}
	r, w := io.Pipe()
	*stream = w
	var reader sync.WaitGroup
	reader.Go(func() {
		for lines := bufio.NewReaderSize(r, 64<<10); ; {
			line, err := lines.ReadSlice('\n')
			if len(line) > 0 {
				take(string(line))
			}
			if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
				return
			}
		}
	})
	return func() { w.Close(); reader.Wait() }
}

// Signal sends a signal, unless the process has ended. It cannot reach a later process with the
// same ID, because os.Process knows when the process has been waited for.
func (p *Process) Signal(s syscall.Signal) { _ = p.cmd.Process.Signal(s) }

// WaitOrKill waits for the process to end, and kills it if ctx ends first.
func (p *Process) WaitOrKill(ctx context.Context) (killed bool) {
	select {
	case <-p.Done:
		return false
	case <-ctx.Done():
		p.Signal(syscall.SIGKILL)
		<-p.Done
		return true
	}
}

func (p *Process) running() bool {
	select {
	case <-p.Done:
		return false
	default:
		return true
	}
}

// cpu returns the CPU time that the process has used, user and system.
func (p *Process) cpu() (time.Duration, error) {
	if p.running() {
		return processCPU(p.cmd.Process.Pid)
	}
	return p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime(), nil
}
