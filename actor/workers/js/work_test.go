package js_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// deploy switches to a new version, and lets the old one go, as a node does.
func deploy(w *jstest.World, code string) *program.Program {
	p := jstest.NewProgram(code)
	w.Source.Program.Store(p)
	w.Runtime.Keep([]*program.Program{p})
	return p
}

// savesAfter adds 1 to the count that saves returns, in waitUntil and through a call.
func savesAfter(seconds int) string {
	return feeds(fmt.Sprintf(`ctx.waitUntil(scheduler.wait(%d000)
		.then(() => env.Room.getByName("b").note(0))
		.then(() => ctx.storage.kv.put("n", (ctx.storage.kv.get("n") ?? 0) + 1)))`, seconds))
}

const saves = "return inside(`return Response.json(ctx.storage.kv.get('n') ?? 0)`)"

// dotsFor is an object's stream with one dot each second.
func dotsFor(seconds int) string {
	return fmt.Sprintf("return inside(`let n = 0; return new Response(new ReadableStream({ async "+
		"pull(c) { await scheduler.wait(1000); c.enqueue('.'); if (++n === %d) c.close() } }))`)", seconds)
}

func (s site) readInBackground(body string) <-chan string {
	stream, text := s.open(body), make(chan string, 1)
	go func() { text <- drain(stream) }()
	return text
}

func (s site) wantCutOff(promises, streams uint64) {
	s.t.Helper()
	synctest.Wait()
	if p, n := s.rt.CutOff(); p != promises || n != streams {
		s.t.Errorf("%d promises and %d streams were cut off, want %d and %d", p, n, promises, streams)
	}
}

func TestOldEventsDoNotResetTheNewInstance(t *testing.T) {
	withPad(t, func(p pad) {
		poll := p.start(`await scheduler.wait(60_000)`)
		deploy(p.World, scratchpad)
		p.want(`await scheduler.wait(300); return 1`, "1")
		if err := poll.Wait(p.t.Context(), nil); !strings.Contains(fmt.Sprint(err), "code was updated") {
			p.t.Errorf("the old event ends with %v", err)
		}
	})
}

func TestImpatientCallersGetNewCode(t *testing.T) {
	withPad(t, func(p pad) {
		p.want(`ctx.waitUntil(new Promise(() => {})); return 1`, "1")
		deploy(p.World, scratchpad)
		var err error
		for range 3 {
			ctx, cancel := context.WithTimeout(p.t.Context(), 2*time.Second)
			err = p.Ref("Pad/a").Call(ctx, "version", nil, nil)
			cancel()
		}
		if err != nil {
			p.t.Error(err)
		}
	})
}

func TestADeploymentLetsWorkFinish(t *testing.T) {
	slowtest.Only(t)
	for name, c := range map[string]struct {
		work, nextCall, waits int // seconds
		cut                   uint64
	}{
		"no event waits":        {work: 29, nextCall: 40},
		"too long":              {work: 32, nextCall: 40, cut: 1},
		"an event waits":        {work: 14, nextCall: 10, waits: 4},
		"too long for an event": {work: 16, nextCall: 10, waits: 5, cut: 1},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(s site) {
				s.want(savesAfter(c.work), "")
				stream := s.readInBackground(dotsFor(c.work))
				s.program = deploy(s.world, siteCode)
				time.Sleep(time.Duration(c.nextCall) * time.Second)
				began := time.Now()
				s.want(saves, fmt.Sprint(1-c.cut))
				if waited := time.Since(began); int(waited.Seconds()) != c.waits {
					s.t.Errorf("the call has waited %v", waited)
				}
				if text := <-stream; (text == strings.Repeat(".", c.work)) != (c.cut == 0) {
					s.t.Errorf("the stream has %q", text)
				}
				s.wantCutOff(c.cut, c.cut)
				s.logged("unfinished work was cut off", int(c.cut))
			})
		})
	}
}

func TestAStreamOfTheWorkerDoesNotKeepItsVersionForever(t *testing.T) {
	withSite(t, func(s site) {
		stream := s.readInBackground(`setInterval(() => {}, 1e6); return new Response(new ReadableStream())`)
		time.Sleep(time.Hour)
		deploy(s.world, siteCode)
		began := time.Now()
		if text := <-stream; !strings.Contains(text, "code was updated") || time.Since(began) != 5*time.Minute {
			s.t.Errorf("after %v: %s", time.Since(began), text)
		}
		s.wantCutOff(0, 1)
		if s.rt.Used() != 0 || s.rt.Requests() != 0 {
			s.t.Errorf("%d bytes and %d requests are left", s.rt.Used(), s.rt.Requests())
		}
	})
}
