//go:build slow

package workerstest

import (
	"context"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

var (
	relaySockets = flag.Int("relays.sockets", 30, "the sockets of each of the ten relays")
	relayEngine  = flag.String("relays.engine", "quickjs", "the engine of the relays")
)

// saveRelays saves the example of rpc.md. An entry module gives each visitor the relay in its
// query, so that all have the same number.
func saveRelays(t *testing.T) (dir string) {
	dir = t.TempDir()
	code := strings.NewReplacer("```js", "", "```", "").Replace(
		pagetest.FindPart(t, pagetest.Read(t, manual+"rpc.md"), "relays"))
	save(t, dir, files{"example.js": code, "index.js": `import example from "./example.js"
export * from "./example.js"
export default { fetch(request, env) {
  Math.random = () => (Number(new URL(request.url).search.slice(1)) + 0.5) / 10
  return example.fetch(request, env)
} }`, "wrangler.json": `{"name": "relays", "main": "index.js", "compatibility_date": "2026-06-01",
		"durable_objects": {"bindings": [{"name": "ROOM", "class_name": "Room"},
			{"name": "RELAY", "class_name": "Relay"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Room", "Relay"]}]}`})
	return dir
}

// audience is the visitors of one room. Each reconnects when its socket closes.
type audience struct {
	t       *testing.T
	sockets []atomic.Pointer[websocket.Conn]
	dials   atomic.Int64 // those that have succeeded
	sent    int

	mu       sync.Mutex
	last     []int       // the last number that each has got
	reached  map[int]int // how many have got each number
	complete int         // the last number that all have got
}

func startAudience(t *testing.T, nodes []*local.Node, size int) *audience {
	a := &audience{t: t, sockets: make([]atomic.Pointer[websocket.Conn], size),
		last: make([]int, size), reached: map[int]int{}}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	dialing := make(chan struct{}, 64)
	for i := range size {
		running.Go(func() {
			for try := i; t.Context().Err() == nil; try++ {
				dialing <- struct{}{}
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				c, _, err := websocket.Dial(ctx,
					fmt.Sprintf("ws://%s/lobby?%d", nodes[try%len(nodes)].Web, i%10), nil)
				cancel()
				<-dialing
				if err == nil {
					a.listen(i, c)
				}
				sleep.For(t.Context(), 200*time.Millisecond)
			}
		})
	}
	return a
}

func (a *audience) listen(i int, c *websocket.Conn) {
	defer c.CloseNow()
	a.dials.Add(1)
	a.sockets[i].Store(c)
	defer a.sockets[i].Store(nil)
	for {
		_, data, err := c.Read(a.t.Context())
		if err != nil {
			return
		}
		n, _ := strconv.Atoi(string(data)) // 0 is out of order
		a.mu.Lock()
		if n <= a.last[i] {
			a.t.Errorf("visitor %d has got %q after %d", i, data, a.last[i])
		}
		a.last[i] = n
		if a.reached[n]++; a.reached[n] == len(a.last) {
			a.complete = n
		}
		a.mu.Unlock()
	}
}

// haveHeard reports whether a number from least on has reached all.
func (a *audience) haveHeard(least int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.complete >= least
}

// say lets the first visitor send the next number, if it is connected.
func (a *audience) say() {
	a.sent++
	if c := a.sockets[0].Load(); c != nil {
		_ = c.Write(a.t.Context(), websocket.MessageText, fmt.Append(nil, a.sent)) // it may be lost
	}
}

// broadcast fails unless one message reaches all.
func (a *audience) broadcast() {
	a.t.Helper()
	began := time.Now()
	a.say()
	cmdtest.EventuallyWithin(a.t, patience, "the broadcast",
		func() bool { return a.haveHeard(a.sent) })
	a.t.Logf("a broadcast has reached %d visitors in %v", len(a.last), since(began))
}

// recoverFrom runs a disturbance, and sends messages until one has reached all.
func (a *audience) recoverFrom(what string, disturb func()) {
	a.t.Helper()
	began, dials, first := time.Now(), a.dials.Load(), a.sent+1
	disturb()
	var said time.Time
	cmdtest.EventuallyWithin(a.t, patience, "a broadcast after "+what, func() bool {
		if time.Since(said) > 500*time.Millisecond+time.Since(began)/5 {
			said = time.Now()
			a.say()
		}
		return a.haveHeard(first)
	})
	a.t.Logf("%v after %s, all hear again; %d have reconnected", since(began), what,
		a.dials.Load()-dials)
	a.broadcast()
}

func since(t time.Time) time.Duration { return time.Since(t).Round(time.Millisecond) }

func TestRelaysDeliverABroadcast(t *testing.T) {
	t.Parallel()
	c := startCluster(t, saveRelays(t), 3, true, "slow")
	c.does("deploy", "--engine", *relayEngine)
	began := time.Now()
	a := startAudience(t, c.All, 10**relaySockets)
	cmdtest.EventuallyWithin(t, patience, "the visitors",
		func() bool { return int(a.dials.Load()) >= len(a.sockets) })
	t.Logf("%d visitors have connected in %v", len(a.sockets), since(began))
	a.broadcast()
	a.recoverFrom("a deployment", func() {
		save(t, c.project, files{"example.js": pagetest.Read(t, c.project+"/example.js") +
			"\nglobalThis.version = 2"})
		c.does("deploy", immediate, "--engine", *relayEngine)
	})
	victim := c.owners()(actor.ID{Class: "Room", Key: "/lobby"})
	a.recoverFrom("the kill of the room's node", victim.Kill)
}

const dialerCode = `import { DurableObject } from "cloudflare:workers"
async function dial(env, name) {
  const { webSocket } = await env.PEER.getByName(name).fetch("http://peer/",
    { headers: { Upgrade: "websocket" } })
  webSocket.accept()
  webSocket.send("echo")
  const { data } = await new Promise((ok) => webSocket.addEventListener("message", ok))
  return [data, webSocket]
}
export class Peer extends DurableObject {
  fetch() {
    const [webSocket, own] = new WebSocketPair()
    this.ctx.acceptWebSocket(own)
    return new Response(null, { status: 101, webSocket })
  }
  webSocketMessage(socket, text) { socket.send(text) }
  async dial() { // it leaves the sockets open
    const all = await Promise.all([..."abcdefgh"].map((name) => dial(this.env, name)))
    return all[0][0]
  }
  async consume() {
    await this.env.JOBS.send(1)
    return new Promise((ok) => this.note = ok)
  }
  tell(text) { this.note(text) }
}
export default {
  fetch: async (_, env) => new Response(await env.PEER.getByName("a").dial()),
  async queue(_, env) {
    const [text, socket] = await dial(env, "b")
    socket.close()
    await env.PEER.getByName("a").tell(text)
  },
}`

func savePeers(t *testing.T) (dir string) {
	dir = t.TempDir()
	save(t, dir, files{"index.js": dialerCode, "wrangler.json": `{"name": "links",
		"main": "index.js", "compatibility_date": "2026-06-01",
		"durable_objects": {"bindings": [{"name": "PEER", "class_name": "Peer"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Peer"]}],
		"queues": {"producers": [{"binding": "JOBS", "queue": "jobs"}],
			"consumers": [{"queue": "jobs", "max_batch_timeout": 0}]}}`})
	return dir
}

func TestSocketsBetweenObjectsNeedNoWebPortAndDelayNoStop(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		c := startCluster(t, savePeers(t), nodes, false, "slow",
			func(o *local.Options) { o.Web = false })
		c.does("deploy", "--host", "none", "--engine", *relayEngine)
		c.does("call", "Peer/a", "consume").says(`"echo"`)
		for _, name := range []string{"a", "b", "c", "d"} {
			c.does("call", "Peer/"+name, "dial").says(`"echo"`)
		}
		began := time.Now()
		check(t, c.owners()(actor.ID{Class: "Peer", Key: "a"}).Stop(t.Context()))
		if took := since(began); took > 10*time.Second {
			t.Errorf("one of %d nodes has taken %v to stop", nodes, took)
		}
	}
}

func TestSocketsBetweenObjectsInAPreview(t *testing.T) {
	t.Parallel()
	d := startDev(t, savePeers(t))
	d.answers("/", "echo")
	d.fetchesInPreview("", "echo")
	d.stop()
}
