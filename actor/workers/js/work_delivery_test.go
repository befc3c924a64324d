package js_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

// distantRef delays the calls that the runtime makes for itself, such as pulls and pushes.
type distantRef struct {
	actor.Ref
	delay time.Duration
}

func (r distantRef) Start(ctx context.Context, method string, arg any,
	opts ...actor.CallOption) *actor.Pending {
	if strings.HasPrefix(method, "ringfence_") {
		time.Sleep(r.delay)
	}
	return r.Ref.Start(ctx, method, arg, opts...)
}

func (r distantRef) Call(ctx context.Context, method string, arg, reply any,
	opts ...actor.CallOption) error {
	return r.Start(ctx, method, arg, opts...).Wait(ctx, reply)
}

func TestARequestCountsUntilObjectsKnowOfItsEnd(t *testing.T) {
	const stream = `const r = await inside("return new Response(new ReadableStream({ " +
		"cancel() { console.log('delivered') } }))"); return new Response()`
	for name, c := range map[string]struct {
		code, body string
		delay      time.Duration
		delivered  int
	}{
		"a stream is canceled": {siteCode, stream, time.Second / 2, 1},
		"the object is slow":   {siteCode, stream, time.Minute, 0},
		"a call is not awaited": {siteCode, `inside("await scheduler.wait(500); " +
			"console.log('delivered'); return new Response()"); return new Response()`, 0, 1},
		"a stub is released": {peerCode, `await ` + room + `.run("return Object.assign(() => {}, " +
			"{ [Symbol.dispose]() { console.log('delivered') } })"); return new Response()`,
			time.Second / 2, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := jstest.NewProgram(c.code)
				p.Compat.Date = "2026-11-01"
				var w *jstest.World
				w = jstest.NewWith(t, js.Config{NodeObjects: func(id actor.ID) actor.Ref {
					return distantRef{w.Object.Object(id.Class, id.Key), c.delay}
				}}, p)
				s := site{t, w.Runtime, p, w}

				s.want(c.body, "")
				ended := time.Now()
				for s.rt.Requests() > 0 {
					time.Sleep(time.Millisecond) // virtual
				}
				s.logged("delivered", c.delivered)
				if waited := time.Since(ended); waited > 3*time.Second {
					t.Errorf("the request has counted for %v after its end", waited)
				}
				s.wantNoSessions()
			})
		})
	}
}
