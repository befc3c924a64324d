//go:build slow

package serve

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
)

func TestServerErrorsAndBrokenStreamsCountOnce(t *testing.T) {
	p := jstest.NewProgram(`export default { fetch(request) {
		const [status, broken] = request.url.split("/").slice(3)
		const pull = async () => { await new Promise(done => setTimeout(done, 1)); throw "no" }
		return new Response(broken && new ReadableStream({ pull }), { status: +status })
	} }`)
	log := slog.New(slog.DiscardHandler)
	rt := js.New(js.Config{Logger: log})
	defer rt.Close()
	server := httptest.NewServer(New(Config{Runtime: rt, Logger: log,
		Pick: func(*http.Request) *program.Program { return p }}))
	for _, path := range []string{"/200", "/404", "/503", "/throws", "/200/broken", "/500/broken"} {
		if res, err := server.Client().Post(server.URL+path, "", nil); err == nil {
			_, _ = io.Copy(io.Discard, res.Body)
			res.Body.Close()
		}
	}
	server.Close()
	if c := rt.Traffic().Recent()[0].Counts; c.Events != 6 || c.Errors != 4 {
		t.Errorf("%d of %d requests count as errors, want 4 of 6", c.Errors, c.Events)
	}
}

func TestOnlyA503WithRetryAfterIsAMaintenancePage(t *testing.T) {
	p := jstest.NewProgram(`export default { fetch({ url }, env, ctx) {
		const [status, wait, inner] = url.split("/").slice(3)
		if (inner) return ctx.exports.default.fetch(url.replace("/service", ""))
		return new Response("", { status: +status, headers: wait && { "retry-after": wait } })
	} }`)
	log := slog.New(slog.DiscardHandler)
	rt := js.New(js.Config{Logger: log})
	defer rt.Close()
	h := New(Config{Runtime: rt, Logger: log,
		Pick: func(*http.Request) *program.Program { return p }})

	type counts struct{ pages, failed int }
	for path, want := range map[string]counts{
		"/503/60":         {pages: 1},
		"/503/60/service": {pages: 2},
		"/200/60":         {},
		"/503":            {failed: 1},
		"/500/60":         {failed: 1},
		"/throws/60":      {failed: 1},
	} {
		rt.Traffic().Keep(nil)
		rt.Traffic().Keep([]*program.Program{p})
		h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", path, nil))

		var got counts
		seen := rt.Traffic().Outcomes()[0].Periods
		for _, period := range seen {
			got.pages += period.Maintenance
			got.failed += period.Failed
		}
		if got != want {
			t.Errorf("%s: got %+v, want %+v", path, seen, want)
		}
	}
}

func TestOnlyALongWaitInVainCountsAsAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := jstest.NewProgram(`export default {
			fetch: () => new Promise(done => setTimeout(done, 3600e3))
		}`)
		log := slog.New(slog.DiscardHandler)
		rt := js.New(js.Config{Logger: log})
		defer rt.Close()
		rt.Traffic().Keep([]*program.Program{p})
		h := New(Config{Runtime: rt, Logger: log,
			Pick: func(*http.Request) *program.Program { return p }})

		for _, patience := range []time.Duration{time.Second, hangTime} {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(patience, cancel)
			h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "GET", "/", nil))
		}

		got := rt.Traffic().Outcomes()
		if len(got) != 1 || len(got[0].Periods) != 1 || got[0].Periods[0].Failed != 1 {
			t.Errorf("got %+v, want one failure", got)
		}
	})
}

func TestSocketHandlersCountUntilTheirPromisesSettle(t *testing.T) {
	inSite(t, 1, func(s *site) {
		s.source.Program.Store(jstest.NewProgram(`export class Room {
			constructor(ctx) { this.ctx = ctx }
			fetch() {
				const [webSocket, own] = Object.values(new WebSocketPair())
				this.ctx.acceptWebSocket(own)
				return new Response(null, { status: 101, webSocket })
			}
			async webSocketMessage(socket, seconds) {
				if (+seconds) await new Promise(done => setTimeout(done, 1000 * seconds))
				if (seconds === "1") throw new Error("no")
				socket.send(seconds)
			}
		}
		export default { fetch: (request, env) => env.Room.getByName("a").fetch(request) }`))
		b := s.open("/")
		b.send("3")
		b.send("1")
		b.asks("0", "0", "3")
		synctest.Wait()
		var c traffic.Counts
		for _, r := range s.objects.Traffic().Recent() {
			if r.Kind == traffic.Socket {
				c = r.Counts
			}
		}
		s.want("errors", fmt.Sprintf("%d of %d in %.0f s", c.Errors, c.Events, c.Seconds),
			"1 of 3 in 4 s")
	})
}
