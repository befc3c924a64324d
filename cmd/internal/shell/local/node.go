package local

import (
	"context"
	"fmt"
	"sync"
	"syscall"
)

// Node is a node of a Cluster. It may be started several times, each time as a new process.
type Node struct {
	Number int // from 1
	Addrs
	Dir string
	TLS string // see Options

	mu   sync.Mutex
	runs []*Process // oldest first
	last string     // the last line on stderr
}

// Process returns the newest process, or nil if none was started.
func (n *Node) Process() *Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.runs) == 0 {
		return nil
	}
	return n.runs[len(n.runs)-1]
}

// PID returns the ID of the newest process, or 0 if none was started.
func (n *Node) PID() int {
	if p := n.Process(); p != nil {
		return p.cmd.Process.Pid
	}
	return 0
}

// Alive reports whether the node's process is running.
func (n *Node) Alive() bool {
	p := n.Process()
	return p != nil && p.running()
}

// HowEnded returns the reason why the newest process has ended.
func (n *Node) HowEnded() string {
	how := "it ended by itself"
	if p := n.Process(); p != nil && p.Err != nil {
		how = p.Err.Error()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.last != "" {
		how += ": " + n.last
	}
	return how
}

// Signal sends a signal to the node's process, if it is running.
func (n *Node) Signal(s syscall.Signal) {
	if p := n.Process(); p != nil {
		p.Signal(s)
	}
}

// Kill kills the node's process and waits for its end.
func (n *Node) Kill() {
	if p := n.Process(); p != nil {
		p.Signal(syscall.SIGKILL)
		<-p.Done
	}
}

// Stop asks a running node to end, and waits for it.
func (n *Node) Stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stopGrace)
	defer cancel()
	n.Signal(syscall.SIGTERM)
	return n.Wait(ctx)
}

// Wait waits for the end of a node that was started. It fails unless the exit code is 0.
func (n *Node) Wait(ctx context.Context) error {
	p := n.Process()
	select {
	case <-p.Done:
		if p.Err != nil {
			return fmt.Errorf("node %d did not stop cleanly: %s", n.Number, n.HowEnded())
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("node %d (pid %d) did not stop: %w", n.Number, n.PID(), ctx.Err())
	}
}
