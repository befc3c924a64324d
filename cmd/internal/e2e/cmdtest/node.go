package cmdtest

import (
	"context"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// Node is one `node` process, which can be killed and started again.
type Node struct {
	Number int
	Binary string // empty: this program
	Args   []string
	Listen string
	Err    *Output // of all its runs

	*Process // its last run
}

// Start starts the node, or starts it again.
func (p *Node) Start(t *testing.T) {
	t.Helper()
	c := Command(context.Background(), p.Args...)
	if p.Binary != "" {
		c = exec.Command(p.Binary, p.Args...)
		local.BindToParent(c)
	}
	p.Process = Start(t, c, p.Err)
}

// WaitServing waits until the node says that it serves.
func (p *Node) WaitServing(t *testing.T) {
	t.Helper()
	if !p.Out.Wait(time.After(40*time.Second), p.Ended, "serving at ") {
		t.Fatalf("node %d does not serve; stderr:\n%s", p.Number, p.Err)
	}
}

// StartNodes starts a cluster of the test program, and waits until it serves.
func StartNodes(t *testing.T, n int, flags ...string) []*Node {
	t.Helper()
	return StartNodesOf(t, "", n, flags...)
}

// StartNodesOf starts nodes of another program than this one.
func StartNodesOf(t *testing.T, binary string, n int, flags ...string) []*Node {
	t.Helper()
	addrs, err := local.FreeAddrs(n)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	var nodes []*Node
	for i, a := range addrs {
		var seeds []string
		for j, other := range addrs {
			if j != i {
				seeds = append(seeds, other.Gossip)
			}
		}
		p := &Node{
			Number: i + 1,
			Binary: binary,
			Listen: a.Listen,
			Err:    NewOutput(),
			Args: []string{"node", "--data", filepath.Join(dir, strconv.Itoa(i+1)), "--listen",
				a.Listen,
				"--gossip", a.Gossip, "--http", a.HTTP, "--bootstrap-expect", strconv.Itoa(n)},
		}
		if n > 1 {
			p.Args = append(p.Args, "--join", strings.Join(seeds, ","))
		}
		p.Args = append(p.Args, flags...)
		p.Start(t)
		nodes = append(nodes, p)
	}
	for _, p := range nodes {
		p.WaitServing(t)
	}
	return nodes
}
