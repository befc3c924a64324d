package js_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

// witness notes the trace in which each text arrives.
type witness struct{ seen chan<- [2]string }

func (w *witness) Note(ctx context.Context, text string) error {
	w.seen <- [2]string{text, tracing.From(ctx).ID()}
	return nil
}

const interleavedCode = `import { DurableObject, WorkerEntrypoint } from "cloudflare:workers"
const locks = {}
async function work(env, ctx, place, id) {
  const note = way => {
    console.log(place + "." + way + ":" + id)
    return env.Witness.getByName("a").Note(place + "." + way + ":" + id)
  }
  const before = locks[place], { promise, resolve } = Promise.withResolvers()
  locks[place] = promise
  await before
  await note("lock")
  await scheduler.wait(10)
  resolve()
  setTimeout(note, 100, "timer")
  ctx.waitUntil(scheduler.wait(200).then(() => note("waitUntil")).then(() => note("reply")))
  return note
}
export class Room extends DurableObject {
  async work(id) {
    const note = await work(this.env, this.ctx, "object", id)
    await this.ctx.blockConcurrencyWhile(() => note("section"))
    await this.env.SELF.work(id)
    setTimeout(() => this.env.Witness.getByName("a").Note("expired:"), 16 * 60e3)
  }
  wake() {}
}
export default class extends WorkerEntrypoint {
  async work(id) { await work(this.env, this.ctx, "service", id) }
  async fetch(request) {
    const id = new URL(request.url).pathname.slice(1)
    await Promise.all([this.env.Room.getByName("a").work(id),
      work(this.env, this.ctx, "worker", id)])
    return new Response()
  }
}`

func TestInterleavedRequestsKeepTheirOwnTraces(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		seen := make(chan [2]string, 100)
		class := actor.Define("Witness", func(context.Context, *actor.State) (*witness, error) {
			return &witness{seen}, nil
		})
		p := jstest.NewProgram(interleavedCode, class)
		p.External = []binding.Binding{{Kind: binding.Service, Name: "SELF", Target: p.Worker}}
		w := jstest.NewWith(t, js.Config{Isolates: 1}, p, class)
		traces := []*tracing.Context{{TraceID: [16]byte{1}, SpanID: [8]byte{1}}, nil,
			{TraceID: [16]byte{2}, SpanID: [8]byte{1}}, {TraceID: [16]byte{3}, SpanID: [8]byte{1}}}
		for _, c := range traces {
			go func() {
				req := &js.Request{Method: "GET", URL: "http://site/" + c.ID()}
				if _, err := w.Runtime.Fetch(tracing.With(t.Context(), c), p, req); err != nil {
					t.Error(err)
				}
			}()
			synctest.Wait()
		}
		w.Advance(10 * time.Minute)
		w.Call("Room/a", "wake", nil)
		w.Advance(10 * time.Minute)
		if want := 14 * len(traces); len(seen) != want {
			t.Errorf("got %d calls, want %d", len(seen), want)
		}
		for len(seen) > 0 {
			if call := <-seen; !strings.HasSuffix(call[0], ":"+call[1]) {
				t.Errorf("the call %s has the trace %q", call[0], call[1])
			}
		}
		for line := range strings.Lines(w.Log()) {
			var text, id string
			_, rest, ofObject := strings.Cut(line, "msg=object.")
			_, attr, _ := strings.Cut(line, "trace_id=")
			fmt.Sscan(rest, &text)
			if ofObject {
				fmt.Sscan(attr, &id)
				if !strings.HasSuffix(text, ":"+id) {
					t.Errorf("a line has the wrong trace: %s", line)
				}
			}
		}
	})
}

func TestClientSocketCarriesTheTrace(t *testing.T) {
	withSite(t, func(s site) {
		s.origin()
		const parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
		const echo = `return new Response([await ask("header traceparent"),
			await ask("header tracestate")].join())`
		upgrade := func(headers string) string {
			return client + `const { webSocket: ws } = await fetch("http://a.test/socket",
				{ headers: { upgrade: "websocket", ` + headers + ` } }); ws.accept(); `
		}
		ctx := tracing.With(s.t.Context(), tracing.Parse(parent, "a=b"))
		for open, want := range map[string]string{connected: parent + ",a=b",
			upgrade(""): parent + ",a=b", upgrade(`traceparent: "own"`): "own,"} {
			resp, err := s.rt.Fetch(ctx, s.program, runs(open+echo))
			if err != nil {
				s.t.Fatal(err)
			}
			if string(resp.Body) != want {
				s.t.Errorf("%s\nthe server got %q, want %q", open, resp.Body, want)
			}
		}
		s.want(connected+echo, ",")
	})
}
