//go:build linux && slow

package nemesis

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
)

// needsDisks ends a test if the machine does not allow it to mount file systems of a kind.
func needsDisks(t *testing.T, kind string) {
	t.Helper()
	needsTools(t, "mkfs."+kind, "mount")
	probe := rig.NewImage(t, kind, t.TempDir()).Mount(exec.Command("true"))
	if out, err := probe.CombinedOutput(); err != nil {
		notRun(t, "this machine mounts no %s in a file: %v: %s", kind, err, out)
	}
}

// startOnDisks starts a cluster whose nodes have file systems of their own.
func startOnDisks(t *testing.T, kind string, n int) *cluster {
	t.Helper()
	needsDisks(t, kind)
	c := newCluster(t, 64)
	c.founders(n)
	for _, p := range c.nodes {
		p.disk = rig.NewImage(t, kind, c.data(p.number))
		p.args[2] = filepath.Join(p.disk.Dir, "data")
	}
	for _, p := range c.nodes {
		p.start(t)
	}
	c.waitWhole(t, 40*time.Second)
	return c
}

// seen returns a node's file system as other processes reach it.
func (p *process) seen() string {
	return fmt.Sprintf("/proc/%d/root%s", p.Cmd.Process.Pid, p.disk.Dir)
}

// powerOff removes the disk with all unsynced data, as a power failure does, and then ends the
// process.
func (p *process) powerOff(t *testing.T) {
	t.Helper()
	p.running(t)
	rig.CutPower(t, p.seen())
	p.Halt(os.Kill)
}

// TestPower cuts the power of one node, or of all at once, and restores it. No acknowledged write
// may be lost.
func TestPower(t *testing.T) {
	needsNemesis(t)
	c := startOnDisks(t, "xfs", 3)
	t.Run("one", func(t *testing.T) {
		u := startUser(t, c)
		for range rounds(5, 30) {
			victim, keys := u.busiest()
			from := now()
			victim.powerOff(t)
			u.more(2 * counters)
			u.fault("power loss of one", from, keys)
			victim.start(t)
			victim.waitServing(t)
			c.waitWhole(t, 30*time.Second)
			u.more(2 * counters)
		}
		u.finish().wantOutages(t, silentLimit)
	})
	t.Run("all", func(t *testing.T) {
		u := startUser(t, c)
		for range rounds(5, 30) {
			from := now()
			for _, p := range c.nodes {
				rig.CutPower(t, p.seen())
			}
			for _, p := range c.nodes {
				p.Halt(os.Kill)
			}
			for _, p := range c.nodes {
				p.start(t)
			}
			whole := c.waitWhole(t, 30*time.Second)
			u.more(2 * counters)
			u.fault("power loss of all", from, everything())
			remark(t, "whole %v after the start", ms(whole))
		}
		u.finish()
	})
}

// fill uses up all space of a node's file system, also what is freed meanwhile, until the process
// has ended or the time is over.
func (p *process) fill(t *testing.T, limit time.Duration) {
	t.Helper()
	if err := rig.Fill(p.seen()); err != nil {
		t.Fatalf("the disk was never full: %v", err)
	}
	for began := time.Now(); time.Since(began) < limit && !p.EndsWithin(50*time.Millisecond); {
		_ = rig.Fill(p.seen()) // the file system vanishes with the process
	}
}

// TestFull fills the disk of the node that owns the most while callers write.
func TestFull(t *testing.T) {
	needsNemesis(t)
	c := startOnDisks(t, "xfs", 3)
	u := startUser(t, c)
	for range rounds(2, 10) {
		victim, keys := u.busiest()
		from := now()
		victim.fill(t, 20*time.Second)
		u.more(2 * counters)
		u.fault("full disk", from, keys)
		ended := !victim.Runs()
		if ended {
			victim.wantEnd(t, time.Second, 1, "no space left on device")
		}
		victim.Halt(os.Kill)
		remark(t, "with a full disk the process ended by itself: %v", ended)
		victim.start(t)
		victim.waitServing(t)
		c.waitWhole(t, 30*time.Second)
		u.more(2 * counters)
	}
	u.finish().wantOutages(t, silentLimit)
}

// TestQuota gives the busiest node a quota that it has used up. Its disk has room, so the node
// learns of the quota only from a write that fails.
func TestQuota(t *testing.T) {
	needsNemesis(t)
	c := startOnDisks(t, "btrfs", 3)
	u := startUser(t, c)
	victim, keys := u.busiest()
	from := now()
	for _, command := range []string{"quota enable", "quota rescan -w", "qgroup limit 16K 0/5"} {
		net.Self.Shell(t, "btrfs "+command+" "+victim.seen())
	}
	victim.wantEnd(t, 10*time.Second, 1, "disk quota exceeded", "raise the quota")
	remark(t, "the process ended: %s", victim.lastWords(t))
	u.more(2 * counters)
	u.fault("full quota", from, keys)
	victim.start(t)
	victim.waitServing(t)
	c.waitWhole(t, 30*time.Second)
	u.more(2 * counters)
	u.finish().wantOutages(t, silentLimit)
}
