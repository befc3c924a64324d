package js_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/compat"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// The project "flags" of cmd/internal/e2e/conform compares the other flags with Wrangler.

func withDatedSite(t *testing.T, settings compat.Settings, code string, test func(site)) {
	synctest.Test(t, func(t *testing.T) {
		p := jstest.NewProgram(siteCode + code)
		p.Compat = settings
		p.Assets = &program.Assets{NotFoundHandling: "single-page-application",
			HTMLHandling: "none", Files: map[string]string{"/index.html": "hash"}}
		w := jstest.NewWith(t, js.Config{Isolates: 1}, p)
		w.Source.Files = map[string][]byte{"hash": []byte("page")}
		test(site{t, w.Runtime, p, w})
	})
}

// leaveEarly runs a body in the Worker for a client that disconnects after a second.
func (s site) leaveEarly(body string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
	defer cancel()
	if _, err := s.rt.Fetch(ctx, s.program, runs(body+"; await scheduler.wait(1e4)")); err == nil {
		s.t.Fatal("the Worker has answered")
	}
}

const (
	noteAbort = `request.signal.onabort = () => ctx.waitUntil(scheduler.wait(10).then(() =>
		env.Room.getByName("a").note(request.signal.reason.name)));`
	takeNotes = `await scheduler.wait(5000)
		return inside("return new Response(this.notes.splice(0).join())")`
	endlessResponse = `return new Response(new ReadableStream({
		async pull(c) { await scheduler.wait(100); c.enqueue(bytes("a")) } }))`
	forwardRequest = `const room = env.Room.getByName("a")
		const headers = { run: "await scheduler.wait(2000); return new Response()" }
		ctx.waitUntil(room.fetch(new Request(request, { headers }))
			.then((r) => room.note(r.status), (e) => room.note(e.name)))`
)

func TestOldDateKeepsOldBehaviour(t *testing.T) {
	withDatedSite(t, compat.Settings{Date: "2025-01-01"}, `
		Room.prototype.alarm = async function ({ retryCount }) {
			await this.ctx.storage.deleteAll()
			if (retryCount === 0) throw new Error("again")
			this.notes.push("retried")
		}`, func(s site) {
		s.want(`const [a, b] = new WebSocketPair(); a.accept(); b.accept(); a.send(bytes("abc"))
			const { data } = await new Promise((resolve) => b.onmessage = resolve)
			return new Response(new Uint8Array(data))`, "abc")

		s.want(`return inside("await ctx.storage.setAlarm(Date.now() + 10);" +
			"await ctx.storage.deleteAll(); return new Response()")`, "")
		s.want(takeNotes, "retried")

		navigation := runs(`return new Response("code")`)
		navigation.Header.Set("Sec-Fetch-Mode", "navigate")
		if got := s.get(navigation); got != "code" {
			s.t.Errorf("a navigation got %q", got)
		}

		s.leaveEarly(noteAbort)
		s.want(takeNotes, "")
	})
}

func TestRequestSignalAbortsWhenTheClientLeaves(t *testing.T) {
	withDatedSite(t, compat.Settings{Date: "2026-11-17"}, "", func(s site) {
		s.leaveEarly(noteAbort)
		s.want(takeNotes, "AbortError")
		s.leaveEarly("request = new Request(request.clone());" + noteAbort)
		s.want(takeNotes, "AbortError")
		s.open(noteAbort + endlessResponse).Close()
		s.want(takeNotes, "AbortError")
		s.open("return inside(`" + noteAbort + endlessResponse + "`)").Close()
		s.want(takeNotes, "AbortError")

		s.want(noteAbort+`return new Response(ReadableStream.from([bytes("all")]))`, "all")
		s.want(noteAbort+`throw new Error("no")`, "! ...")
		s.want(takeNotes, "")
		s.leaveEarly(forwardRequest)
		s.want(takeNotes, "200")
	})
}

func TestRequestSignalPassesThroughToSubrequests(t *testing.T) {
	flags := []string{"enable_request_signal", "request_signal_passthrough"}
	withDatedSite(t, compat.Settings{Flags: flags}, "", func(s site) {
		s.leaveEarly(forwardRequest)
		s.want(takeNotes, "AbortError")
	})
}
