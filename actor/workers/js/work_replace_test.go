package js_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// chores has handlers that write, and then take as long as OLD does. Its constructor keeps an alarm
// set, as the manuals advise.
const chores = `import { DurableObject } from "cloudflare:workers"
export class Chores extends DurableObject {
  constructor(ctx, env) {
    super(ctx, env)
    ctx.blockConcurrencyWhile(async () => {
      if (await ctx.storage.getAlarm() === null) ctx.storage.setAlarm(Date.now() + 3600_000)
    })
  }
  async work(name) {
    const { storage } = this.ctx
    storage.kv.put("runs", [...storage.kv.get("runs") ?? [], name]);
    OLD
  }
  arm() { return this.ctx.storage.setAlarm(Date.now()) }
  alarm(info) { return this.work("alarm" + info.retryCount) }
  later() { this.ctx.waitUntil(this.work("task")) }
  async fetch() {
    if (this.ctx.id.name === "accept") await this.work("accept")
    const [webSocket, own] = new WebSocketPair()
    this.ctx.acceptWebSocket(own)
    return new Response(null, { status: 101, webSocket })
  }
  webSocketMessage() { return this.work("frame") }
  webSocketClose() { return this.work("close") }
  async runs() { await scheduler.wait(200); return this.ctx.storage.kv.get("runs").join() }
}`

type postman struct{ state *actor.State }

func (p *postman) Post(ctx context.Context) error {
	return p.state.Send(ctx, actor.ID{Class: "Chores", Key: "message"}, "work", "message")
}

var postmanClass = actor.Define("Postman",
	func(_ context.Context, s *actor.State) (*postman, error) { return &postman{s}, nil })

// workshop runs chores on a node, which has sockets.
type workshop struct {
	*nodetest.Cluster
	t      *testing.T
	source *jstest.Source
}

func newWorkshop(t *testing.T, old string) workshop {
	w := workshop{t: t, source: new(jstest.Source)}
	w.deploy(old)
	rt := js.New(js.Config{Source: w.source, Isolates: 1, Logger: slog.New(slog.DiscardHandler)})
	t.Cleanup(rt.Close)
	w.Cluster = nodetest.Start(t, 1, rt.Class(), postmanClass)
	return w
}

func (w workshop) deploy(old string) {
	w.source.Program.Store(jstest.NewProgram(strings.Replace(chores, "OLD", old, 1)))
}

func (w workshop) begin(kind string) {
	ctx, object := w.t.Context(), w.Client().Object("Chores", kind)
	switch kind {
	case "alarm":
		object.Start(ctx, "arm", nil)
	case "message":
		w.Client().Object("Postman", "a").Start(ctx, "Post", nil)
	case "task":
		object.Start(ctx, "later", nil)
	case "call":
		object.Start(ctx, "work", kind)
	case "accept":
		go w.Connect(ctx, "Chores", kind, nil)
	default:
		s, err := w.Connect(ctx, "Chores", kind, nil)
		if err != nil {
			w.t.Fatal(err)
		} else if kind == "frame" {
			go s.Send(ctx, actor.Message{Text: "a"})
		} else {
			go s.Close(ctx, 1000, "")
		}
	}
	time.Sleep(time.Second)
}

// wantRuns makes several calls at once, which are in progress when the old events end.
func (w workshop) wantRuns(kind, want string) {
	w.t.Helper()
	var calls []*actor.Pending
	for range 4 {
		calls = append(calls, w.Client().Object("Chores", kind).Start(w.t.Context(), "runs", nil))
	}
	for _, call := range calls {
		var got string
		if err := call.Wait(w.t.Context(), &got); err != nil || got != want {
			w.t.Fatalf("got %q, %v; want %q", got, err, want)
		}
	}
}

func TestNewCodeFailsOnlyTheEventsOfTheOldInstance(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	const long = `await scheduler.wait(100_000)`
	for state, old := range map[string]string{
		"waiting":     long,
		"writing":     `for (;;) { storage.kv.put("n", 1); await scheduler.wait(100) }`,
		"section":     `await this.ctx.blockConcurrencyWhile(() => scheduler.wait(8000)); ` + long,
		"transaction": `await storage.transaction(() => scheduler.wait(8000)); ` + long,
		"sections": `for (;;) { await this.ctx.blockConcurrencyWhile(() => scheduler.wait(700))
			await scheduler.wait(9) }`,
	} {
		for kind, want := range map[string]string{
			"alarm": "alarm0,alarm0", "message": "message,message", "task": "task", "call": "call",
			"accept": "accept", "frame": "frame", "close": "close",
		} {
			t.Run(kind+" "+state, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newWorkshop(t, old)
					w.begin(kind)
					w.deploy("")
					w.wantRuns(kind, want)
				})
			})
		}
	}
}

func TestDeploymentsNeitherDelayAnAlarmNorUseUpItsRetries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const long = `await scheduler.wait(100_000)`
		w := newWorkshop(t, long)
		w.begin("alarm")
		for i := 1; i < 10; i++ {
			w.deploy(long)
			w.wantRuns("alarm", "alarm0"+strings.Repeat(",alarm0", i))
		}
	})
}
