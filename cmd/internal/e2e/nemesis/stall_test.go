//go:build linux && slow

package nemesis

import (
	"bytes"
	"os"
	"syscall"
	"testing"
	"time"
)

// A disk that stalls for stallTime is an outage of stallLimit at most for the objects of its node.
const (
	stallTime  = 30 * time.Second
	stallLimit = 5 * time.Second
)

// TestStall has no fsync of the busiest node end for half a minute, as a network disk or a
// controller that resets does. Other nodes serve its objects meanwhile. The second time the node is
// told to stop before its disk goes on, and does.
func TestStall(t *testing.T) {
	needsNemesis(t)
	needsTracing(t)
	c := startCluster(t, 3, 64)
	u := startUser(t, c)
	for _, stopped := range []bool{false, true} {
		victim, keys := u.busiest()
		from := now()
		strace := victim.inject(t, "delay_enter=30000000")
		u.waitServed(keys, from, stallTime/2)
		if stopped {
			victim.Signal(syscall.SIGTERM)
			victim.waitSaid(t, "the process ends", stallTime/2)
		} else {
			pass(t, stallTime-(now()-from))
		}
		u.fault("stalled disk", from, keys)
		strace.Halt(os.Kill) // a process that ends is there until its tracer lets go of it
		if stopped {
			victim.wantEnd(t, 10*time.Second, 1)
			victim.start(t)
			victim.waitServing(t)
		}
		c.waitWhole(t, 40*time.Second)
		u.more(2 * counters)
	}
	u.finish().wantOutages(t, stallLimit)
}

// waitSaid waits until the log has these words.
func (p *process) waitSaid(t *testing.T, words string, limit time.Duration) {
	t.Helper()
	for began := time.Now(); ; pass(t, 50*time.Millisecond) {
		b, err := os.ReadFile(p.log)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(b, []byte(words)) {
			return
		}
		if time.Since(began) > limit {
			t.Fatalf("node %d has not said %q within %v; see %s", p.number, words, limit, p.log)
		}
	}
}

// waitServed waits until each of these counters has answered a call that began after a moment.
func (u *user) waitServed(keys []int, from, limit time.Duration) {
	u.t.Helper()
	for _, key := range keys {
		for {
			o := u.call(key, false)
			u.extra = append(u.extra, o)
			if o.ok() {
				break
			}
			if now()-from > limit {
				u.t.Errorf("counter %d is without an answer for %v: %s", key, ms(now()-from),
					o.Fail)
				return
			}
		}
	}
	remark(u.t, "%d objects of the node were served %v after its disk had stalled", len(keys),
		ms(now()-from))
}
