//go:build slow

package workerstest

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor/host/tail"
)

var throwsEverywhere = files{"wrangler.json": `{"name": "shop", "main": "w.js",
	"compatibility_date": "2026-06-01", "services": [{"binding": "SELF", "service": "shop",
		"entrypoint": "Desk"}],
	"durable_objects": {"bindings": [{"name": "CART", "class_name": "Cart"}]},
	"migrations": [{"tag": "1", "new_sqlite_classes": ["Cart"]}]}`,
	"w.js": `import { DurableObject, WorkerEntrypoint } from "cloudflare:workers"
function fail(name) { throw new TypeError("in-" + name) }
function background(ctx, who) {
  ctx.waitUntil((async () => fail(who + "-early"))())
  ctx.waitUntil(scheduler.wait(20).then(() => fail(who + "-late")))
  setTimeout(() => fail(who + "-timer"), 1)
  scheduler.wait(1).then(() => fail(who + "-rejection"))
}
export class Cart extends DurableObject {
  begin() { background(this.ctx, "object") }
  throws() { fail("method") }
  quiet() {
    this.ctx.waitUntil((async () => {
      for (let i = 0; i < 20; i++) await scheduler.wait(1)
      console.error("only-logged")
    })())
  }
  fetch() {
    const [client, server] = Object.values(new WebSocketPair())
    this.ctx.acceptWebSocket(server)
    return new Response(null, { status: 101, webSocket: client })
  }
  async webSocketMessage(socket, text) {
    if (text === "socket-late") await scheduler.wait(20)
    fail(text)
  }
}
export class Desk extends WorkerEntrypoint { throws() { fail("service") } }
export default { async fetch(request, env, ctx) {
  const name = new URL(request.url).pathname.slice(1), cart = env.CART.getByName("ann")
  if (name === "socket") return cart.fetch(request)
  if (name === "quiet") await cart.quiet()
  if (name === "never") ctx.waitUntil(new Promise(() => {}))
  if (name === "fail") {
    background(ctx, "worker")
    await cart.begin()
    await cart.throws().catch(() => {})
    await env.SELF.throws().catch(() => {})
  }
  return new Response("done")
} }`}

var thrownPlaces = strings.Fields(`worker-early worker-late worker-timer worker-rejection
	object-early object-late object-timer object-rejection method service socket-early socket-late`)

func (p *process) throwEverywhere() {
	p.answers("/fail", "done")
	socket, _, err := websocket.Dial(p.t.Context(), p.url+"/socket", nil)
	check(p.t, err)
	p.t.Cleanup(func() { socket.CloseNow() })
	for _, text := range []string{"socket-early", "socket-late"} {
		check(p.t, socket.Write(p.t.Context(), websocket.MessageText, []byte(text)))
	}
}

func (p *process) records() (all []tail.Record) {
	for line := range strings.Lines(p.output()) {
		var r tail.Record
		if json.Unmarshal([]byte(line), &r) == nil && r.Outcome != tail.Running {
			all = append(all, r)
		}
	}
	return all
}

func TestEachExceptionIsOneFailedEventWithItsStack(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, throwsEverywhere)
	d := startDev(t, dir, "--json")
	d.throwEverywhere()
	d.answers("/quiet", "done")
	d.find(`"msg":"only-logged"`)
	want := map[string]int{}
	for _, place := range thrownPlaces {
		d.find(`"msg":"[^"]*TypeError: in-` + place)
		want[place] = 1
	}

	got := map[string]int{}
	for _, r := range d.records() {
		logs := fmt.Sprint(r.Logs)
		if r.Error == nil {
			isEmpty := r.Kind == "task" && len(r.Logs) == 0 && r.Run+r.Gate < 900_000
			if isEmpty || strings.Contains(logs, "TypeError") {
				t.Errorf("shown as a success: %+v", r)
			}
			continue
		}

		_, place, _ := strings.Cut(*r.Error, "in-")
		place, _, _ = strings.Cut(place, " ")
		got[place]++
		if r.Outcome != tail.Failed || !strings.Contains(logs, "\n    at fail (w.js:2:") ||
			r.Logs[len(r.Logs)-1].Level != "error" {
			t.Errorf("%s: %+v", place, r)
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("the failed events are %v", got)
	}
}

func TestADroppedPromiseIsAFailedEvent(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, throwsEverywhere)
	d := startDev(t, dir, "--json")
	d.answers("/never", "done")
	d.find(`"outcome":"error".*a promise of waitUntil is dropped`)
}

func TestDevShowsEachStackOnce(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, throwsEverywhere)
	d := startDev(t, dir)
	d.throwEverywhere()
	for _, place := range thrownPlaces {
		d.find(`TypeError: in-` + place + `\n +at fail \(w.js:2:`)
	}
	if n := strings.Count(d.output(), "at fail (w.js:2:"); n != len(thrownPlaces) {
		t.Errorf("%d stacks in %s", n, d.output())
	}
}
