//go:build linux && slow

package nemesis

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// maxIdleRatio bounds the CPU time of idle nodes, as a multiple of the last release's. The cost of
// a wake-up depends on the machine, so a fixed share of a core would fail on one and miss a
// regression on another.
const maxIdleRatio = 1.25

// TestIdle measures idle nodes, beside those of the last release.
func TestIdle(t *testing.T) {
	needsNemesis(t)
	if *release == "" {
		notRun(t, "needs -nemesis.release, which .ci/run nemesis sets")
	}

	t.Run("64 shards", func(t *testing.T) { measureIdle(t, 64) })
	t.Run("256 shards", func(t *testing.T) { measureIdle(t, 256) })
}

// usage is what the kernel reports about a process.
type usage struct {
	cpu     time.Duration
	rss     int64 // bytes
	threads int
	files   int
}

// measureIdle fails if the nodes use more CPU time than the release's, or if their memory grows.
func measureIdle(t *testing.T, shards int) {
	r := results(t)
	defer func() { report.add(r) }()
	c := startCluster(t, 3, shards)
	old := newCluster(t, shards)
	old.binary = *release
	old.offset = len(c.nodes)
	old.form(t, len(c.nodes))

	// On a busy machine, a peer may win a shard's first election. The shard returns only after
	// ring.PlanConfig.Damp, which would change the epoch during the measurement.
	c.waitUntil(t, 2*time.Minute, c.level)
	old.waitUntil(t, 2*time.Minute, old.level)

	pass(t, 10*time.Second) // leave out the cost of the start
	s, err := status(listenAddr(1))
	if err != nil {
		t.Fatal(err)
	}
	var before []usage
	for _, p := range c.nodes {
		before = append(before, p.usage(t))
	}
	began := time.Now()
	ratio := compareCPUTime(t, c, old)
	took := time.Since(began)

	remark(t, "%.2f times the CPU time of the last release", ratio)
	if ratio > maxIdleRatio {
		t.Errorf("idle nodes use %.2f times the CPU time of the last release, want %v at most",
			ratio, maxIdleRatio)
	}
	for i, p := range c.nodes {
		b, a := before[i], p.usage(t)
		percent := 100 * float64(a.cpu-b.cpu) / float64(took)
		remark(
			t,
			"node %d: %.1f %% of a core over %v; RSS %.1f → %.1f MB, threads %d → %d, files %d → %d",
			p.number, percent, ms(took), mb(b.rss), mb(a.rss), b.threads, a.threads, b.files,
			a.files,
		)
		// A memtable fills and is flushed; more than that is a leak.
		if a.rss > b.rss+b.rss/4+(16<<20) {
			t.Errorf("node %d grew from %.1f to %.1f MB in %v", p.number, mb(b.rss), mb(a.rss),
				ms(took))
		}
		if a.files > b.files+8 {
			t.Errorf("node %d had %d files open and has %d", p.number, b.files, a.files)
		}
	}
	after, err := status(listenAddr(1))
	if err != nil || after.Epoch != s.Epoch {
		t.Errorf("an idle cluster went from epoch %d to %d: %v", s.Epoch, after.Epoch, err)
	}
	countGoroutines(t, c)
}

// level returns an error until the nodes' numbers of shards differ by one at most. Then the planner
// has no reason to move an owner.
func (c *cluster) level(server string) error {
	s, err := status(server)
	if err != nil {
		return err
	}

	least := c.shards / len(c.nodes)
	for _, n := range s.Nodes {
		if n.Owned < least || n.Owned > least+1 {
			return fmt.Errorf("as %s sees it, the node at %s owns %d of %d shards",
				server, n.Addr, n.Owned, c.shards)
		}
	}
	return c.whole(server)
}

// compareCPUTime measures two clusters over the same seconds, and returns the ratio of a to b.
func compareCPUTime(t *testing.T, a, b *cluster) float64 {
	beforeA := a.cpuTime(t)
	beforeB := b.cpuTime(t)
	pass(t, *idleTime)
	return float64(a.cpuTime(t)-beforeA) / float64(b.cpuTime(t)-beforeB)
}

func (c *cluster) cpuTime(t *testing.T) time.Duration {
	var sum time.Duration
	for _, p := range c.nodes {
		sum += p.usage(t).cpu
	}
	return sum
}

// countGoroutines ends the nodes with SIGQUIT, which makes a Go program print them.
func countGoroutines(t *testing.T, c *cluster) {
	for _, p := range c.nodes {
		p.running(t)
		p.Signal(syscall.SIGQUIT)
		<-p.Ended
		b, err := os.ReadFile(p.log)
		if err != nil {
			t.Fatal(err)
		}
		n := bytes.Count(b, []byte("\ngoroutine "))
		remark(t, "node %d: %d goroutines", p.number, n)
		if n == 0 || n > 1000 {
			t.Errorf("node %d had %d goroutines; see %s", p.number, n, p.log)
		}
	}
}

func mb(bytes int64) float64 { return float64(bytes) / (1 << 20) }

func (p *process) usage(t *testing.T) usage {
	t.Helper()
	p.running(t)
	proc := "/proc/" + strconv.Itoa(p.Cmd.Process.Pid)
	stat, err := os.ReadFile(proc + "/stat")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, ok := strings.Cut(string(stat), ") ") // the name may hold anything
	f := strings.Fields(rest)
	if !ok || len(f) < 22 {
		t.Fatalf("%s/stat: %q", proc, stat)
	}
	number := func(i int) int64 { // the i-th field of proc(5), from 1
		n, err := strconv.ParseInt(f[i-3], 10, 64)
		if err != nil {
			t.Fatalf("%s/stat: %v", proc, err)
		}
		return n
	}
	fds, err := os.ReadDir(proc + "/fd")
	if err != nil {
		t.Fatal(err)
	}
	const tick = 10 * time.Millisecond // USER_HZ is 100 wherever Linux runs Go
	return usage{
		cpu:     time.Duration(number(14)+number(15)) * tick,
		rss:     number(24) * int64(os.Getpagesize()),
		threads: int(number(20)),
		files:   len(fds),
	}
}
