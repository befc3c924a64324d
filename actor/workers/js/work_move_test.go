package js_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func withNodes(t *testing.T, nodes int, test func(site, *nodetest.Cluster)) {
	t.Parallel()
	_ = onNodes(t, nodes, func(s site, c *nodetest.Cluster) error { test(s, c); return nil })
}

// repeatDuring calls f each second until change has returned, and returns how long that took.
func repeatDuring(change, f func()) time.Duration {
	var wg sync.WaitGroup
	defer wg.Wait()
	began, done := time.Now(), make(chan struct{})
	defer close(done)
	wg.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(time.Second):
				f()
			}
		}
	})
	change()
	return time.Since(began)
}

func TestAHandOverLetsWorkFinish(t *testing.T) {
	withNodes(t, 3, func(s site, c *nodetest.Cluster) {
		s.want(savesAfter(3), "")
		stream := s.readInBackground(dotsFor(2))
		c.Move("Room", "a")
		s.want(saves, "1")
		if <-stream != ".." {
			s.t.Error("the stream was cut off")
		}
		s.wantCutOff(0, 0)
	})
}

func TestAShardIsServedWhileEndlessWorkDelaysIt(t *testing.T) {
	slowtest.Only(t)
	for name, limit := range map[string]time.Duration{"move": 30 * time.Second, "stop": 24 * time.Second} {
		t.Run(name, func(t *testing.T) {
			withNodes(t, 3, func(s site, c *nodetest.Cluster) {
				s.want(savesAfter(22), "")
				s.want(savesAfter(1000), "")
				stream := s.readInBackground(dotsFor(1000))
				change := func() { c.Move("Room", "a") }
				if name == "stop" {
					change = func() { c.Stop(c.Owner("Room", "a")) }
				}
				took := repeatDuring(change, func() {
					began := time.Now()
					s.want(feeds(""), "")
					if time.Since(began) > time.Second/2 {
						s.t.Errorf("a call has waited %v", time.Since(began))
					}
				})
				if text := <-stream; took < limit || took > limit+2*time.Second || !strings.Contains(text, "!") {
					s.t.Errorf("after %v: %s", took, text)
				}
				s.want(saves, "1")
				s.wantCutOff(1, 1)
			})
		})
	}
}

// The shard has no moment without work, so the work must finish while the shard is paused.
func TestAStopLetsOverlappingWorkFinish(t *testing.T) {
	slowtest.Only(t)
	for endless := range uint64(2) {
		t.Run(fmt.Sprint(endless, " endless streams"), func(t *testing.T) {
			withNodes(t, 3, func(s site, c *nodetest.Cluster) {
				for range endless {
					s.readInBackground(feed)
				}
				var streams []<-chan string
				begin := func() {
					s.want(savesAfter(4), "")
					streams = append(streams, s.readInBackground(dotsFor(4)))
				}
				begin()
				repeatDuring(func() { c.Stop(c.Owner("Room", "a")) }, begin)
				for _, stream := range streams {
					if text := <-stream; text != "...." {
						s.t.Error(text)
					}
				}
				time.Sleep(time.Second) // virtual: the last save ends one call later than its stream
				s.want(saves, fmt.Sprint(len(streams)))
				s.wantCutOff(0, endless)
			})
		})
	}
}

func TestAMovePausesForOverlappingWork(t *testing.T) {
	slowtest.Only(t)
	withNodes(t, 3, func(s site, c *nodetest.Cluster) {
		var streams []<-chan string
		begin := func() {
			s.want(savesAfter(3), "")
			streams = append(streams, s.readInBackground(dotsFor(3)))
		}
		begin()
		repeatDuring(func() { c.Move("Room", "a") }, begin)
		for _, stream := range streams {
			if text := <-stream; text != "..." {
				s.t.Error(text)
			}
		}
		s.wantCutOff(0, 0)
	})
}

// The shard is never without a stream, and each outlasts the longest pause of a whole shard.
func TestAMoveCutsNoYoungWork(t *testing.T) {
	slowtest.Only(t)
	for _, seconds := range []int{12, 24} {
		t.Run(fmt.Sprint(seconds, " s"), func(t *testing.T) {
			withNodes(t, 3, func(s site, c *nodetest.Cluster) {
				var streams []<-chan string
				begin := func() {
					s.want(savesAfter(seconds), "")
					streams = append(streams, s.readInBackground(dotsFor(seconds)))
				}
				begin()
				repeatDuring(func() { c.Move("Room", "a") }, begin)
				for _, stream := range streams {
					if text := <-stream; text != strings.Repeat(".", seconds) {
						s.t.Error(text)
					}
				}
				s.wantCutOff(0, 0)
			})
		})
	}
}

func TestAMoveEndsAmongEndlessStreams(t *testing.T) {
	slowtest.Only(t)
	withNodes(t, 3, func(s site, c *nodetest.Cluster) {
		var readers sync.WaitGroup
		begin := func() {
			began, stream := time.Now(), s.readInBackground(dotsFor(70))
			readers.Go(func() {
				text := <-stream
				if time.Since(began) < wiring.DefaultDrainTimeout {
					s.t.Errorf("after %v: %s", time.Since(began), text)
				}
			})
		}
		begin()
		owner := c.Node(c.Owner("Room", "a"))
		shard := wiring.Of(owner).Ring().ShardOf("Room", "a")
		took := repeatDuring(func() {
			if _, err := wiring.Of(owner).Move(s.t.Context(), shard, 0); err != nil {
				s.t.Error(err)
			}
		}, begin)
		if took > 62*time.Second {
			s.t.Errorf("the move has taken %v", took)
		}
		readers.Wait()
	})
}

func TestTheOnlyNodeLetsWorkFinishAtItsStop(t *testing.T) {
	withNodes(t, 1, func(s site, c *nodetest.Cluster) {
		s.want(`ctx.waitUntil(scheduler.wait(2000).then(() => { `+savesAfter(2)+` }))
			return new Response()`, "")
		c.Stop(0)
		c.Restart(0)
		s.want(saves, "1")
	})
}
