package dev

import (
	"context"
	"io"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// stopTime is how long a program may take to stop before it is killed.
const stopTime = 10 * time.Second

// drainTime is how long output is still read after a program has ended. A child of the program may
// hold it open forever.
const drainTime = 500 * time.Millisecond

// Process is one run of a program.
type Process struct {
	Serving <-chan struct{} // closed when the node of the program serves
	Done    <-chan struct{} // closed when the process has ended
	Err     error           // how it ended; set before Done is closed

	run *local.Process
}

// Start starts a command that runs a node. What the program prints goes to out, except what the
// node says of its ports.
func Start(c *exec.Cmd, out io.Writer) (*Process, error) {
	serving, done := make(chan struct{}), make(chan struct{})
	served := false
	c.WaitDelay = drainTime
	run, err := local.StartProcess(c, func(line string) {
		switch {
		case !served && strings.HasPrefix(line, "serving at "):
			served = true
			close(serving)
		case strings.HasPrefix(line, "web port at "):
		default:
			_, _ = io.WriteString(out, line) // without a reader, the program goes on
		}
	}, nil)
	if err != nil {
		return nil, err
	}
	p := &Process{Serving: serving, Done: done, run: run}
	go func() {
		<-run.Done
		p.Err = run.Err
		close(done)
	}()
	return p, nil
}

// Stop ends the process as SIGTERM does, and waits for it. It reports whether the process had to be
// killed.
func (p *Process) Stop() (killed bool) {
	ctx, cancel := context.WithTimeout(context.Background(), stopTime)
	defer cancel()
	p.run.Signal(syscall.SIGTERM)
	killed = p.run.WaitOrKill(ctx)
	<-p.Done
	return killed
}
