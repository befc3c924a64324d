//go:build linux && slow

package nemesis

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestHosts starts three hosts as people start containers: each has the same flags, listens on all
// its addresses, and knows the others, and itself, by name.
func TestHosts(t *testing.T) {
	needsNemesis(t)
	c := newCluster(t, 64)
	var hosts strings.Builder
	var seeds []string
	for i := range 3 {
		fmt.Fprintf(&hosts, "%s db%d\n", nodeIP(i+1), i+1)
		seeds = append(seeds, fmt.Sprintf("db%d:7421", i+1))
	}
	file := filepath.Join(c.dir, "hosts")
	if err := os.WriteFile(file, []byte(hosts.String()), 0o644); err != nil {
		t.Fatal(err)
	}

	for i := range 3 {
		p := c.process(i+1, c.data(i+1), seeds, "--bootstrap-expect", "3")
		p.hosts = file
		for j, a := range p.args {
			if a == listenAddr(i+1) {
				p.args[j] = "0.0.0.0:7420"
			}
		}
		c.nodes = append(c.nodes, p)
		p.start(t)
	}
	c.waitWhole(t, 40*time.Second) // which wants each node's own address in the cluster's status
	c.command(t, "call", "--server", c.servers()[1], "Counter/a", "Increment", "1")
}
