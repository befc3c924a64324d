package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// member is a node that takes commands; see Control. Only the goroutine of the story uses it.
type member struct {
	*local.Node
	id  string      // as status shows it
	in  io.Writer   // stdin of the newest process
	out *transcript // its stdout
}

// transcript has the newest keptLines lines of a process's stdout.
type transcript struct {
	mu      sync.Mutex
	lines   []string
	changed chan struct{}
}

const keptLines = 256

// prepare makes the cluster: three nodes from the start, and a fourth for later.
func (s *story) prepare() error {
	dir, err := os.MkdirTemp("", "ringfence-demo-")
	if err != nil {
		return err
	}
	s.cluster, err = local.New(local.Options{Nodes: 3, Dir: dir, Level: s.Level, Log: s.Log,
		Flags: []string{"--http", "off", "--control-stdin"}})
	if err == nil {
		_, err = s.cluster.Add()
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(dir))
	}
	for _, n := range s.cluster.All {
		s.nodes = append(s.nodes, &member{Node: n})
	}
	return nil
}

// start starts a node's process. It does not wait until the node serves.
func (s *story) start(n *member) (err error) {
	c := s.cluster.Command(n.Node)
	if s.Bound != nil {
		c.SysProcAttr = s.Bound
	}
	if n.in, err = c.StdinPipe(); err != nil {
		return err
	}
	n.out = &transcript{changed: make(chan struct{})}
	return s.cluster.StartWith(n.Node, c, n.out.add)
}

func (t *transcript) add(line string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.lines) == keptLines {
		t.lines = append(t.lines[:0], t.lines[1:]...)
	}
	t.lines = append(t.lines, strings.TrimSuffix(line, "\n"))
	close(t.changed)
	t.changed = make(chan struct{})
}

// await waits for a line that begins with prefix, and returns the rest of it.
func (n *member) await(ctx context.Context, prefix string) (string, error) {
	for t := n.out; ; {
		t.mu.Lock()
		changed := t.changed
		for _, line := range t.lines {
			if rest, ok := strings.CutPrefix(line, prefix); ok {
				t.mu.Unlock()
				return rest, nil
			}
		}
		t.mu.Unlock()
		select {
		case <-changed:
		case <-n.Process().Done:
			return "", fmt.Errorf("node %d ended before it printed %q: %s", n.Number, prefix,
				n.HowEnded())
		case <-ctx.Done():
			return "", fmt.Errorf("node %d did not print %q: %w", n.Number, prefix, ctx.Err())
		}
	}
}

// send sends a command to a node's process and waits for the answer. Send each command only once
// per process.
func (n *member) send(ctx context.Context, command string) error {
	if _, err := io.WriteString(n.in, command+"\n"); err != nil {
		return fmt.Errorf("cannot send %q to node %d: %w", command, n.Number, err)
	}
	_, err := n.await(ctx, "control: "+command)
	return err
}

// kill kills a node's process and waits for its end.
func (n *member) kill() error {
	if !n.Alive() {
		return fmt.Errorf("node %d ended before it was killed: %s", n.Number, n.HowEnded())
	}
	n.Kill()
	return nil
}
