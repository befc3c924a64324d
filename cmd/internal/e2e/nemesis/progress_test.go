//go:build linux && slow

package nemesis

import (
	"context"
	"crypto/rand"
	"maps"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	// quickCall is less than one round trip or fsync of the slow node.
	quickCall = 350 * time.Millisecond
	// progressLimit is when a cluster counts as stuck, however busy the machine is.
	progressLimit = time.Minute
)

// TestFarNode delays the links between the busiest node and the others to 200 ms each way. The
// delay grows in steps, so that no follower misses a heartbeat. Clients stay near.
func TestFarNode(t *testing.T) {
	needsNemesis(t)
	f := startFabric(t, 3)
	u := startUser(t, startCluster(t, 3, 64))
	victim, keys := u.busiest()
	from := now()
	for step := range time.Duration(4) {
		pass(t, 250*time.Millisecond)
		far := map[link]time.Duration{}
		for port := range u.c.nodes {
			d := (step + 1) * 50 * time.Millisecond
			far[link{port, victim.number - 1}], far[link{victim.number - 1, port}] = d, d
		}
		f.set(wireFaults{Far: far})
	}
	u.wantProgressWithout(victim, 5*time.Second)
	u.fault("far node", from, keys)
	f.set(wireFaults{})
	remark(t, "it had its share again after %v", ms(u.c.waitSettled(t, 2*progressLimit)))
	u.finish()
}

// TestSickDisk makes each fsync of the busiest node take 0.8 s, which is too short for a stall.
func TestSickDisk(t *testing.T) {
	needsNemesis(t)
	needsTracing(t)
	u := startUser(t, startCluster(t, 3, 64))
	victim, keys := u.busiest()
	from := now()
	strace := victim.inject(t, "delay_enter=800000")
	u.wantProgressWithout(victim, 30*time.Second)
	u.fault("slow disk", from, keys)
	strace.Halt(os.Kill)
	remark(t, "it had its share again after %v", ms(u.c.waitSettled(t, 2*progressLimit)))
	u.finish()
}

// wantProgressWithout wants every counter to take a quick write within limit, and the slow node to
// get none of them back while it stays slow.
func (u *user) wantProgressWithout(slow *process, limit time.Duration) {
	t, from := u.t, now()
	t.Helper()
	for slow.countShards() != 0 {
		pass(t, time.Second)
		if now()-from > progressLimit {
			t.Fatalf("node %d still owns shards after %v", slow.number, progressLimit)
		}
	}
	for left := now(); now()-left < linkTime(); pass(t, time.Second) {
		if n := slow.countShards(); n > 0 {
			t.Errorf("node %d is still slow, and owns %d shards again", slow.number, n)
			break
		}
	}
	to := now()
	u.judges = append(u.judges, func(ops []op) {
		first, last := map[int]time.Duration{}, from
		for _, o := range ops {
			if o.ok() && !o.Get && o.Start > from && o.End < to && o.End-o.Start < quickCall &&
				(first[o.Key] == 0 || o.End < first[o.Key]) {
				first[o.Key] = o.End
			}
		}
		for _, at := range first {
			last = max(last, at)
		}
		remark(t, "%d counters had taken a quick write after %v", len(first), ms(last-from))
		if len(first) < counters {
			t.Errorf("%d counters took no quick write in %v", counters-len(first), ms(to-from))
		} else {
			wantWithin(t, "the time until the last counter was quick", last-from, limit)
		}
	})
}

// countShards returns how many shards the node owns by its own status, or -1 if it does not say.
func (p *process) countShards() int {
	addr := listenAddr(p.number)
	s, err := status(addr)
	for _, n := range s.Nodes {
		if err == nil && n.Addr == addr {
			return n.Owned
		}
	}
	return -1
}

// TestBulk lets 16 callers write large values to one object, while each node can send 100 Mbit/s.
// The counters keep their owners, and none of their calls fails.
func TestBulk(t *testing.T) {
	needsNemesis(t)
	c := startCluster(t, 3, 64)
	c.waitSettled(t, progressLimit)
	for _, p := range c.nodes {
		// At this rate, the switch in user space would take the nodes' CPU time.
		if err := p.host().LimitSending("100mbit"); err != nil {
			notRun(t, "needs tc, and a kernel with tbf: %v", err)
		}
	}
	u := startUser(t, c)
	u.more(8 * counters)
	before := u.tokens()
	d := disturbed{u: u, from: now()}
	written := u.writeBulk(16, linkTime())
	d.to = now()
	u.fault("large writes", d.from, everything())
	after := u.tokens()
	maps.DeleteFunc(after, func(key int, token string) bool { return before[key] == token })
	d.changed = len(after)
	v := u.finish()
	d.judge(v)
	remark(t, "%d large writes; the counters' p99 was %v before, and %v beside them", written,
		ms(othersP99(v.ops, nil, u.warm, d.from)), ms(othersP99(v.ops, nil, d.from, d.to)))
	if written == 0 {
		t.Error("no large write succeeded")
	}
	if d.changed > 0 || len(v.failed) > 0 {
		t.Errorf("%d counters changed owners or tokens; failed calls: %v", d.changed, v.failed)
	}
}

// writeBulk writes values of 1 MB to one object for the time d, and returns how many succeeded.
func (u *user) writeBulk(callers int, d time.Duration) int64 {
	value := make([]byte, 1e6)
	rand.Read(value)
	ctx, cancel := context.WithTimeout(u.t.Context(), d)
	defer cancel()
	var written atomic.Int64
	var writers sync.WaitGroup
	for range callers {
		writers.Go(func() {
			for ; ctx.Err() == nil; pass(u.t, 10*time.Millisecond) {
				ref := u.cl.Object("Map", "bulk")
				if ref.Call(ctx, "Put", map[string]any{"junk": value}, nil) == nil {
					written.Add(1)
				}
			}
		})
	}
	writers.Wait()
	return written.Load()
}
