package js_test

import (
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// Bodies of methods that count the bytes of a stream in the background.
const (
	savesNow   = `ctx.waitUntil(count(arg).then(n => console.log('saved', n + ';'), console.log))`
	savesLater = `ctx.waitUntil(scheduler.wait(5000).then(() => count(arg))` +
		`.then(n => console.log('saved', n + ';'), console.log))`
)

// wantSaved waits for all background work, and checks how often a size was saved.
func (s site) wantSaved(size, times int) {
	s.t.Helper()
	time.Sleep(3 * time.Minute) // virtual
	s.logged(fmt.Sprintf("saved %d;", size), times)
}

func TestAReplyWaitsForAStreamThatIsSavedInTheBackground(t *testing.T) {
	withStubs(t, 0, func(s site, stub string) {
		for i, code := range []string{savesNow, savesLater, savesNow + "; return new Response()"} {
			s.is(stub+`const began = Date.now()
				await stub.run("`+code+`", drip(100, 30, 3000))
				return Date.now() - began`, "3100")
			s.wantSaved(90_000, i+1)
		}

		s.is(stub+`await stub.run("arg = arg.stream; `+savesNow+`",
			{ stream: drip(700, 5), callback() {} }); return 1`, "1")
		s.wantSaved(5, 1)
	})
}

func TestAStreamIsSavedEvenIfItsReplyCannotWait(t *testing.T) {
	for name, c := range map[string]struct {
		code, stream string
		size         int
	}{
		"it pauses":               {savesNow, `drip(20_000, 4)`, 4},
		"it lasts long":           {savesNow, `drip(1000, 120)`, 120},
		"the result has a stream": {savesNow + "; return drip(1, 1)", `drip(700, 5)`, 5},
		"the result has a stub":   {savesNow + "; return () => 1", `drip(700, 5)`, 5},
		"it is passed on": {`await env.Room.getByName('b').run(\"` + savesNow + `\", arg)`,
			`drip(20_000, 4)`, 4},
	} {
		t.Run(name, func(t *testing.T) {
			withStubs(t, 0, func(s site, stub string) {
				s.is(stub+`const began = Date.now()
					await stub.run("`+c.code+`", `+c.stream+`)
					return Date.now() - began < 12_000`, "true")
				s.wantSaved(c.size, 1)
			})
		})
	}
}

func TestASenderMayWriteItsStreamAfterTheReply(t *testing.T) {
	withStubs(t, 0, func(s site, stub string) {
		s.is(stub+`const { readable, writable } = new TransformStream(), began = Date.now()
			await stub.run("`+savesNow+`", readable)
			const writer = writable.getWriter()
			writer.write(bytes("abc")); writer.close()
			return Date.now() - began`, "3000")
		s.wantSaved(3, 1)
	})
}

func TestAReplyDoesNotWaitForAStreamThatNobodyCanRead(t *testing.T) {
	withStubs(t, 0, func(s site, stub string) {
		s.is(stub+`const began = Date.now()
			await stub.run("", { stream: drip(700, -1), callback() {} })
			return Date.now() - began`, "1000")
		synctest.Wait()
		if n := s.rt.Requests(); n != 0 {
			s.t.Errorf("%d requests live on", n)
		}
		time.Sleep(time.Minute) // virtual
	})
}

func TestAKeptStreamThatFallsSilentLetsItsRequestEnd(t *testing.T) {
	withStubs(t, 0, func(s site, stub string) {
		s.is(stub+`await stub.run("`+savesNow+`", new ReadableStream()); return 1`, "1")
		time.Sleep(time.Minute) // virtual
		s.logged("disconnected prematurely", 1)
	})
}

func TestManyStreamsAndLargeOnesAreSavedInTheBackground(t *testing.T) {
	slowtest.Only(t)
	withStubs(t, 0, func(s site, stub string) {
		s.is(stub+`await stub.run("for (const one of arg) ((arg) => `+savesLater+`)(one)",
			Array.from({ length: 100 }, () => drip(700, 3, 20_000))); return 1`, "1")
		s.wantSaved(60_000, 100)

		for i, code := range []string{savesNow, savesLater} {
			s.is(stub+`await stub.run("`+code+`", drip(100, 20, 1e6)); return 1`, "1")
			s.wantSaved(20e6, i+1)
		}
	})
}

func TestAVisitorsSlowUploadIsSavedByAMethod(t *testing.T) {
	withStubs(t, 0, func(s site, stub string) {
		r, to := uploads(stub+`await stub.run("`+savesNow+`", request.body)
			return new Response("accepted")`, -1)
		go func() {
			defer to.Close()
			for range 3 {
				time.Sleep(8 * time.Second) // virtual
				io.WriteString(to, "a")
			}
		}()

		got := s.get(r)
		to.CloseWithError(io.ErrUnexpectedEOF) // a visitor stops when it has the response
		if got != "accepted" {
			s.t.Error(got)
		}
		s.wantSaved(3, 1)
	})
}

func TestARefusalDoesNotWaitForAStreamBesideOtherWork(t *testing.T) {
	withRPC(t, 0, func(s site) {
		s.is(roomStub+`const began = Date.now()
			await stub.run("ctx.waitUntil(scheduler.wait(100))", { stream: drip(700, -1) })
			return Date.now() - began`, "3000")
		time.Sleep(time.Minute) // virtual
	})
}
