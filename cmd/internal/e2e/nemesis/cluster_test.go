//go:build linux && slow

package nemesis

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
)

// cluster is a group of node processes, each in its own namespace.
type cluster struct {
	dir    string
	shards int
	offset int // the founders take the namespaces after so many
	binary string
	env    []string   // additional environment of the nodes
	extra  []string   // flags of all nodes
	nodes  []*process // nodes that should be members
	all    []*process // all nodes so far
}

func listenAddr(i int) string { return nodeIP(i) + ":7420" }

// startCluster starts n nodes that form one cluster, and waits until it is whole. extra are flags
// of all nodes, including those that join later.
func startCluster(t *testing.T, n, shards int, extra ...string) *cluster {
	t.Helper()
	c := newCluster(t, shards, extra...)
	c.form(t, n)
	return c
}

func newCluster(t *testing.T, shards int, extra ...string) *cluster {
	t.Helper()
	d, err := os.MkdirTemp(dir, strings.ReplaceAll(t.Name(), "/", "-")+"-")
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{dir: d, shards: shards, extra: extra, binary: binary}
	t.Cleanup(func() { c.clean(t) })
	return c
}

func (c *cluster) form(t *testing.T, n int) {
	t.Helper()
	c.founders(n)
	for _, p := range c.nodes {
		p.start(t)
	}
	c.waitWhole(t, 40*time.Second)
}

// founders returns n nodes that will form a cluster, not started yet.
func (c *cluster) founders(n int) {
	for i := range n {
		var seeds []string
		for j := range n {
			if j != i {
				seeds = append(seeds, gossipAddr(c.offset+j+1))
			}
		}
		number := c.offset + i + 1
		c.nodes = append(
			c.nodes,
			c.process(
				number, c.data(number), seeds, "--bootstrap-expect", strconv.Itoa(n), "--shards",
				strconv.Itoa(c.shards),
			),
		)
	}
}

func gossipAddr(i int) string { return nodeIP(i) + ":7421" }

// data returns the directory of the first node in a namespace.
func (c *cluster) data(number int) string { return filepath.Join(c.dir, strconv.Itoa(number)) }

// process returns a node in a namespace, not started yet.
func (c *cluster) process(number int, data string, seeds []string, flags ...string) *process {
	p := &process{
		c:      c,
		number: number,
		log:    filepath.Join(c.dir, fmt.Sprintf("node%d.log", number)),
		args: append([]string{"node", "--data", data,
			"--listen", listenAddr(number), "--join", strings.Join(seeds, ","), "--log-level",
			"info"}, flags...),
	}
	p.args = append(p.args, c.extra...)
	c.all = append(c.all, p)
	return p
}

// join starts a node that joins the cluster.
func (c *cluster) join(t *testing.T, number int, data string) *process {
	t.Helper()
	p := c.joiner(number, data)
	p.start(t)
	p.waitServing(t)
	c.nodes = append(c.nodes, p)
	return p
}

// joiner returns a node that knows all members, not started yet.
func (c *cluster) joiner(number int, data string) *process {
	var seeds []string
	for _, n := range c.nodes {
		seeds = append(seeds, gossipAddr(n.number))
	}
	return c.process(number, data, seeds)
}

// forget removes a node from those that should be members.
func (c *cluster) forget(p *process) {
	c.nodes = slices.DeleteFunc(c.nodes, func(n *process) bool { return n == p })
}

// command runs a client command of the binary.
func (c *cluster) command(t *testing.T, args ...string) {
	t.Helper()
	if out, err := c.run(t, args...); err != nil {
		t.Fatalf("ringfence %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func (c *cluster) run(t *testing.T, args ...string) (string, error) {
	out, err := exec.CommandContext(t.Context(), c.binary, args...).CombinedOutput()
	return string(out), err
}

// clean ends the processes, and keeps data and logs if the test failed.
func (c *cluster) clean(t *testing.T) {
	for _, p := range c.all {
		p.filter(t, rig.Rules{})
		if p.Process == nil {
			continue
		}
		p.Halt(os.Kill)
		b, err := os.ReadFile(p.log)
		if err != nil {
			t.Error(err)
		}
		if bytes.Contains(b, []byte("panic:")) || bytes.Contains(b, []byte("DATA RACE")) {
			t.Errorf("node %d: see %s", p.number, p.log)
		}
		if t.Failed() {
			t.Logf("the log is kept: %s", p.log)
		}
	}
	if t.Failed() {
		return
	}
	if err := os.RemoveAll(c.dir); err != nil {
		t.Error(err)
	}
}

func (c *cluster) servers() (all []string) {
	for _, p := range c.nodes {
		all = append(all, listenAddr(p.number))
	}
	return all
}

func (c *cluster) copyDir(t *testing.T, from, to string) {
	t.Helper()
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
}

func (c *cluster) removeDir(t *testing.T, d string) {
	t.Helper()
	if err := os.RemoveAll(d); err != nil {
		t.Fatal(err)
	}
}
