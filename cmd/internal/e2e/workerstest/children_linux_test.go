//go:build slow

package workerstest

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// child is a process of Node.js, as /proc describes it.
type child struct {
	pid, parent int
	born        string // tells it from a later process with the same ID
	cpu         time.Duration
}

// readChild returns false for a process that has ended, even if nobody has waited for it yet.
func readChild(pid int) (child, bool) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	f := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:])) // after the name
	if len(f) < 20 || f[0] == "Z" {
		return child{}, false
	}
	number := func(i int) int { n, _ := strconv.Atoi(f[i]); return n }
	cpu := time.Duration(number(11)+number(12)) * 10 * time.Millisecond
	return child{pid: pid, parent: number(1), born: f[19], cpu: cpu}, true
}

// reread returns the present state of c, and whether it still runs.
func (c child) reread() (child, bool) {
	now, ok := readChild(c.pid)
	return now, ok && now.born == c.born
}

// listChildren returns the children of those nodes that are alive.
func listChildren(nodes ...*local.Node) (all []child) {
	parents := map[int]bool{}
	for _, n := range nodes {
		parents[n.PID()] = n.Alive()
	}
	entries, _ := os.ReadDir("/proc") // each test notices if there are never any children
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			if c, ok := readChild(pid); ok && parents[c.parent] {
				all = append(all, c)
			}
		}
	}
	return all
}

// readPrivateKiB returns the resident memory that no file backs, or 0 if the process has ended.
func readPrivateKiB(pid int) (sum int) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	for _, name := range []string{"RssAnon:", "RssShmem:"} {
		_, rest, _ := strings.Cut(string(status), name)
		var kib int
		_, _ = fmt.Sscan(rest, &kib)
		sum += kib
	}
	return sum
}

// readWorkersMetric returns a metric without labels.
func (c *cluster) readWorkersMetric(n *local.Node, name string) int {
	c.t.Helper()
	r, err := http.Get("http://" + n.HTTP + "/metrics")
	check(c.t, err)
	text, err := io.ReadAll(r.Body)
	check(c.t, cmp.Or(err, r.Body.Close()))
	m := regexp.MustCompile(`(?m)^ringfence_workers_` + name + ` (\S+)$`).FindSubmatch(text)
	if m == nil {
		c.t.Fatalf("node %d has no metric %s", n.Number, name)
	}
	value, err := strconv.ParseFloat(string(m[1]), 64)
	check(c.t, err)
	return int(value)
}
