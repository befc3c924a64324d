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

// listNeighbours returns the keys of n other rooms in the shard of room a.
func listNeighbours(c *nodetest.Cluster, n int) (keys []string) {
	r := wiring.Of(c.Node(0)).Ring()
	for i := 0; len(keys) < n; i++ {
		if key := fmt.Sprint("room", i); r.ShardOf("Room", key) == r.ShardOf("Room", "a") {
			keys = append(keys, key)
		}
	}
	return keys
}

// inRoom runs a body, which must not contain backquotes, in a room's fetch handler.
func inRoom(key, body string) string {
	return fmt.Sprintf("return env.Room.getByName(%q).fetch('http://room/', "+
		"{ headers: { run: encodeURIComponent(`%s`) } })", key, body)
}

// chat streams an answer, and then saves it in waitUntil. It fails the test if either is lost.
func (s site) chat(key string, seconds int) {
	s.want(inRoom(key, fmt.Sprintf(`const { readable, writable } = new TransformStream()
		const w = writable.getWriter()
		ctx.waitUntil((async () => {
			for (let i = 0; i < %d; i++) {
				await scheduler.wait(1000)
				await w.write(new Uint8Array([46]))
			}
			await w.close()
			ctx.storage.kv.put("saved", true)
		})())
		return new Response(readable)`, seconds)), strings.Repeat(".", seconds))
	s.want(inRoom(key, `return Response.json(ctx.storage.kv.get("saved") ?? false)`), "true")
}

// Answers of 20 s keep beginning in new objects. Those that begin late cannot end before the limit.
func TestADepartingNodeBeginsNoLongWork(t *testing.T) {
	slowtest.Only(t)
	type departure struct {
		depart func(*nodetest.Cluster, int)
		every  int // seconds between two answers
	}
	for name, d := range map[string]departure{
		"stop":              {(*nodetest.Cluster).Stop, 1},
		"stop, few answers": {(*nodetest.Cluster).Stop, 8},
		"leave":             {(*nodetest.Cluster).Leave, 1},
	} {
		t.Run(name, func(t *testing.T) {
			withNodes(t, 4, func(s site, c *nodetest.Cluster) {
				keys, seconds := listNeighbours(c, 200), 0
				var callers sync.WaitGroup
				callers.Go(func() { s.chat("a", 20) })
				time.Sleep(time.Second) // virtual: the answer has begun

				owner := c.Owner("Room", "a")
				took := repeatDuring(func() { d.depart(c, owner) }, func() {
					seconds++
					key := keys[seconds]
					if seconds%d.every == 0 {
						callers.Go(func() { s.chat(key, 20) })
					}

					began := time.Now()
					s.want(inRoom(keys[0], "return new Response()"), "")
					unknown := keys[100+seconds]
					s.is(fmt.Sprintf("return env.Room.getByName(%q).note(0)", unknown), "[0]")
					if waited := time.Since(began); waited > time.Second {
						s.t.Errorf("in second %d, quiet objects have waited %v", seconds, waited)
					}
				})
				callers.Wait()
				if name != "leave" && took > wiring.DefaultDrainTimeout {
					s.t.Errorf("the stop has taken %v", took)
				}
				s.wantCutOff(0, 0)
			})
		})
	}
}

// The object has proved quiet, so nothing keeps its answer from beginning late.
func TestALeaveCutsNoYoungWork(t *testing.T) {
	slowtest.Only(t)
	withNodes(t, 4, func(s site, c *nodetest.Cluster) {
		key, seconds := listNeighbours(c, 1)[0], 0
		var callers sync.WaitGroup
		callers.Go(func() { s.chat("a", 22) })
		repeatDuring(func() { c.Leave(c.Owner("Room", "a")) }, func() {
			seconds++
			if seconds == 18 {
				callers.Go(func() { s.chat(key, 20) })
			} else if seconds < 18 {
				s.want(inRoom(key, "return new Response()"), "")
			}
		})
		callers.Wait()
		s.wantCutOff(0, 0)
	})
}

// Answers keep the shard beyond the first period, so cutting the old stream then would be in vain.
func TestOldWorkIsCutOnlyForAMove(t *testing.T) {
	slowtest.Only(t)
	withNodes(t, 3, func(s site, c *nodetest.Cluster) {
		keys, seconds := listNeighbours(c, 200), 0
		var callers sync.WaitGroup
		var cut, moved time.Time
		stream := s.readInBackground(dotsFor(1000))
		callers.Go(func() { <-stream; cut = time.Now() })

		owner := c.Node(c.Owner("Room", "a"))
		shard := wiring.Of(owner).Ring().ShardOf("Room", "a")
		repeatDuring(func() {
			if _, err := wiring.Of(owner).Move(s.t.Context(), shard, 0); err != nil {
				s.t.Error(err)
			}
			moved = time.Now()
		}, func() {
			seconds++
			key := keys[seconds]
			if seconds%3 == 0 {
				callers.Go(func() { s.chat(key, 10) })
			}
		})
		callers.Wait()
		if early := moved.Sub(cut); early > time.Second || seconds > 62 {
			s.t.Errorf("the stream was cut %v before the move, which has taken %d s", early, seconds)
		}
	})
}

// Once the first answer has ended, only a timer keeps the shard. The waiting answers must not begin
// then, because they could no longer end.
func TestATimerLetsNoLongWorkBeginLateInAStop(t *testing.T) {
	slowtest.Only(t)
	withNodes(t, 4, func(s site, c *nodetest.Cluster) {
		keys, seconds := listNeighbours(c, 2), 0
		s.want(inRoom(keys[0], "setTimeout(() => {}, 22_000); return new Response()"), "")
		var callers sync.WaitGroup
		callers.Go(func() { s.chat("a", 10) })
		repeatDuring(func() { c.Stop(c.Owner("Room", "a")) }, func() {
			seconds++
			if seconds == 5 {
				callers.Go(func() { s.chat(keys[1], 20) })
			}
		})
		callers.Wait()
	})
}
