package clustertest

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
)

// cluster is a running `up` command.
type cluster struct {
	*cmdtest.Process
	err *cmdtest.Output

	pids    []int
	servers []string
	gossip  []string
	dir     string // of node 1
	calls   []string
	named   int // number of objects named by unused
}

// startUp runs `up`, on free ports unless told otherwise, and reads what it prints once it serves.
func startUp(args ...string) (*cluster, error) {
	c := &cluster{err: cmdtest.NewOutput()}
	var err error
	args = append([]string{"up", "--base-port", "0"}, args...)
	if c.Process, err = cmdtest.Launch(cmdtest.Command(context.Background(), args...),
		c.err); err != nil {
		return nil, err
	}
	if !c.Out.Wait(time.After(time.Minute), c.Ended, " status") {
		c.cancel()
		return nil, fmt.Errorf("up does not serve; %s", c.Process)
	}
	c.read()
	return c, nil
}

// isRow reports whether a line belongs to the table: those begin with a node's number.
func isRow(line string) bool { return line[0] >= '1' && line[0] <= '9' }

// read parses the table and the example lines.
func (c *cluster) read() {
	for line := range strings.Lines(c.Out.String()) {
		f := strings.Fields(line)
		if isRow(line) {
			var pid int
			fmt.Sscan(f[4], &pid)
			c.pids, c.servers, c.gossip = append(c.pids, pid), append(c.servers, f[2]),
				append(c.gossip, f[3])
			if c.dir == "" {
				c.dir = f[5]
			}
		}
		if strings.HasPrefix(line, "  ") {
			c.calls = append(c.calls, strings.TrimSpace(line))
		}
	}
}

// unused returns the name of an object that no test has called, even if tests run more than once.
func (c *cluster) unused(class string) string {
	c.named++
	return fmt.Sprintf("%s/unused-%d", class, c.named)
}

func (c *cluster) server() string { return strings.Join(c.servers, ",") }

// stop ends the cluster as Ctrl-C does.
func (c *cluster) stop() error { return c.End(os.Interrupt) }

// cancel kills the cluster, if it still runs.
func (c *cluster) cancel() {
	_ = c.Cmd.Process.Kill()
	<-c.Ended
}

// shared is one cluster for all tests that do no harm to it. Its timing is slow: with the default
// one, an owner loses its lease when a busy machine stops it for 400 ms.
type shared struct {
	once sync.Once
	c    *cluster
	err  error
}

func (s *shared) get(t *testing.T) *cluster {
	t.Helper()
	s.once.Do(func() { s.c, s.err = startUp("--timing", "slow") })
	if s.err != nil {
		t.Fatal(s.err)
	}
	return s.c
}

func (s *shared) stop() error {
	if s.c == nil {
		return nil
	}
	return s.c.stop()
}

var sharedCluster shared
