package dev

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os/exec"
	"syscall"
	"time"
)

// stopTime is how long a program may take to stop before it is killed.
const stopTime = 10 * time.Second

// drainTime is how long output is still read after a program has ended. A child of the program may
// hold it open for ever.
const drainTime = 500 * time.Millisecond

// Process is one run of a program.
type Process struct {
	Serving <-chan struct{} // closed when the node of the program serves
	Done    <-chan struct{} // closed when the process has ended
	Err     error           // how it ended; set before Done is closed

	cmd *exec.Cmd
}

// Start starts a command that runs a node. What the program prints goes to out, except what the
// node says of its ports.
func Start(c *exec.Cmd, out io.Writer) (*Process, error) {
	stdout, w := io.Pipe()
	c.Stdout, c.WaitDelay = w, drainTime
	if err := c.Start(); err != nil {
		return nil, err
	}
	serving, done := make(chan struct{}), make(chan struct{})
	p := &Process{Serving: serving, Done: done, cmd: c}
	go func() {
		if err := c.Wait(); !errors.Is(err, exec.ErrWaitDelay) {
			p.Err = err
		}
		w.Close()
	}()
	go func() {
		forward(stdout, out, serving)
		close(done)
	}()
	return p, nil
}

func forward(from io.Reader, to io.Writer, serving chan<- struct{}) {
	served := false
	for r := bufio.NewReader(from); ; {
		line, err := r.ReadSlice('\n')
		switch {
		case !served && bytes.HasPrefix(line, []byte("serving at ")):
			served = true
			close(serving)
		case bytes.HasPrefix(line, []byte("web port at ")):
		default:
			_, _ = to.Write(line) // without a reader, the program goes on
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return
		}
	}
}

// Stop ends the process as SIGTERM does, and waits for it. It reports whether the process had to be
// killed.
func (p *Process) Stop() (killed bool) {
	_ = p.cmd.Process.Signal(syscall.SIGTERM) // fails only if the process has ended
	select {
	case <-p.Done:
		return false
	case <-time.After(stopTime):
	}
	_ = p.cmd.Process.Kill()
	<-p.Done
	return true
}
