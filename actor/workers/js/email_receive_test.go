package js_test

import (
	"context"
	"errors"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// mailThatRuns returns a message whose handler runs the body of an async function.
func mailThatRuns(body string) string {
	return "Message-ID: <1@b.test>\r\nRun: " + url.PathEscape(body) + "\r\n\r\nHello\r\n"
}

// deliver checks that the outcome of a message contains want.
func (s site) deliver(from, raw, want string) {
	s.t.Helper()
	err := s.rt.Email(s.t.Context(), s.program, email.Incoming{From: from, To: "app@a.test",
		Raw: strings.NewReader(raw), Size: int64(len(raw))})

	got := "accepted"
	if r, ok := errors.AsType[*email.Rejection](err); ok {
		got = "rejected: " + r.Reason
	} else if err != nil {
		got = "deferred: " + err.Error()
	}
	if !strings.Contains(got, want) || strings.Contains(got, s.program.Secrets["KEY"]) {
		s.t.Errorf("%.300s\n got %s\nwant %s", raw, got, want)
	}
}

func (s site) wantMail(body, want string) {
	s.t.Helper()
	s.deliver("ann@b.test", mailThatRuns(body), want)
}

func TestEmailIsAcknowledgedOnlyAfterAllItsWork(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		for _, c := range [][2]string{
			{`return "text"`, "accepted"},
			{`request.setReject("")`, "rejected: "},
			{`request.setReject("key " + env.KEY)`, "rejected: key "},
			{`request.setReject("no"); throw new Error("broken")`, "deferred: Error: broken"},
			{`ctx.waitUntil(scheduler.wait(9).then(() => null.x))`, "deferred: TypeError"},
			{`await scheduler.wait(3600_000)`, "more than 15 minutes"},
			{`request.forward("refused@b.test")`, "deferred: Error: no such user"},
			{`request.forward("x"); await scheduler.wait(9)`, "deferred: Error: invalid email"},
			{`try { await request.forward("refused@b.test") } catch {}`, "accepted"},
			{`await env.Room.getByName("a").use(request.setReject, "far")`, "rejected: far"},
			{`shared.old = request`, "accepted"},
			{`await shared.old.forward("bob@b.test")`, "outside of its handler"},
			{`request.forward("slow@b.test")`, "accepted"},
		} {
			s.wantMail(c[0], c[1])
		}
		relay.takeOne(s.t)
	})
}

func TestAHandlerThatIsCutOffSendsNothingBesideItsRepetition(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		ctx, cancel := context.WithTimeout(s.t.Context(), 30*time.Second)
		defer cancel()
		raw := strings.NewReader(mailThatRuns(`await request.forward("slow@b.test")`))
		err := s.rt.Email(ctx, s.program, email.Incoming{From: "ann@b.test", To: "app@a.test",
			Raw: raw, Size: raw.Size()})
		if err == nil {
			s.t.Error("the message was acknowledged")
		}

		// Any other end of a handler leaves its messages alone.
		s.wantMail(`env.EMAIL.send({ ...draft, to: "slow@b.test" })
			await scheduler.wait(9); throw new Error("broken")`, "deferred")
		time.Sleep(2 * time.Minute)
		relay.takeOne(s.t)
	})
}

func TestMalformedEmailReachesItsHandler(t *testing.T) {
	withMailSite(t, func(s site, _ *mailRelay) {
		s.deliver("", "no colon\r\nA(b): c\r\nBcc: x@b.test\r\nSubject: ä\xff\r\n b\r\n"+mailThatRuns(`
			const raw = await new Response(request.raw).arrayBuffer()
			const headers = new Headers(request.headers)
			request.setReject([raw.byteLength === request.rawSize, headers.get("subject"),
				...headers.keys()])`), "rejected: true,ä\uFFFD b,message-id,run,subject")
	})
}

func TestForwardedEmailKeepsItsTextAndCannotLoop(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		raw := mailThatRuns(`await new Response(request.raw).text()
			await request.forward("bob@b.test", new Headers({ "X-Seen": "1", Subject: "other" }))`)
		for from, want := range map[string]string{"ann@b.test": "app@a.test", "": ""} {
			s.deliver(from, raw, "accepted")
			m := relay.takeOne(s.t)
			if m.From != want || string(m.Raw) != "X-Loop: app@a.test bob@b.test\r\nx-seen: 1\r\n"+raw {
				s.t.Errorf("got %q", m)
			}
			s.deliver(m.From, string(m.Raw), "it has come back")
		}
	})
}

func TestReplyToEmailGoesOnlyToItsSender(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		const raw = `"From: app@a.test\nIn-Reply-To: <1@b.test>\n\nThanks"`
		for _, reply := range []string{`{ ...draft, to: "eve@b.test", bcc: "eve@b.test" }`,
			`new EmailMessage(request.to, request.from, ` + raw + `)`} {
			text := mailThatRuns(`await env.Room.getByName("a").use(request.reply, ` + reply + `)`)
			s.deliver("", text, "accepted")
			s.deliver("ann@b.test", "Auto-Submitted: auto-replied\r\n"+text, "accepted")
			s.deliver("ann@b.test", "In-Reply-To: <0@a>\r\nReferences: <0@a>\r\n"+text, "accepted")

			const thread = "In-Reply-To: <1@b.test>\r\nReferences: <0@a> <1@b.test>\r\n"
			m := relay.takeOne(s.t)
			if strings.Join(m.To, " ") != "ann@b.test" || !strings.Contains(string(m.Raw), thread) {
				s.t.Errorf("got %q", m)
			}
		}
		s.wantMail(`await request.reply(new EmailMessage(request.to, "eve@b.test", `+raw+`))`,
			"email to eve@b.test not allowed")
	})
}

func TestAnAnswerThatMustNotLeaveLetsItsHandlerContinue(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		const reply, forward = `request.reply(draft)`, `request.forward("ann@b.test")`
		for _, c := range []struct{ from, fields, answer, warning string }{
			{"", "", reply, "is automatic"},
			{"ann@b.test", "Auto-Submitted: auto-generated\r\n", reply, "is automatic"},
			{"ann@b.test", "Precedence: bulk\r\n", reply, "is automatic"},
			{"ann@b.test", "X-Auto-Response-Suppress: All\r\n", reply, "has X-Auto-Response"},
			{"ann", "", reply, "has no valid sender"},
			{"ann@b.test", "Message-ID:\r\n", reply, "has no Message-ID"},
			{"ann@b.test", "References:" + strings.Repeat(" <0@a>", 100) + "\r\n", reply, "has 100"},
			{"ann@b.test", "Message-ID: <12345678HOPHX@a.test>\r\n", reply, "is the eighth"},
			{"ann@b.test", "Auto-Submitted: auto-replied\r\n", forward, "is an automatic reply"},

			{"ann@b.test", "Auto-Submitted: no (a person)\r\n", reply, ""},
			{"ann@b.test", "In-Reply-To: <0@a>\r\n", reply, ""},
			{"ann@b.test", "Precedence: bulk\r\nList-Id: <a.b.test>\r\n", reply, ""},
			{"ann@b.test", "Auto-Submitted: auto-generated\r\n", forward, ""},
		} {
			before := len(s.world.Log())
			raw := mailThatRuns(`const { messageId } = await ` + c.answer + `
				request.setReject("continued with " + (messageId ? "an ID" : "none"))`)
			if strings.HasPrefix(c.fields, "Message-ID") {
				_, raw, _ = strings.Cut(raw, "\r\n")
			}

			if c.warning == "" {
				s.deliver(c.from, c.fields+raw, "continued with an ID")
				relay.takeOne(s.t)
				continue
			}
			s.deliver(c.from, c.fields+raw, "continued with none")
			if log := s.world.Log()[before:]; relay.takeAll() != nil ||
				!strings.Contains(log, ": the message "+c.warning) {
				s.t.Errorf("%+v: a message has left, or the log lacks the warning: %s", c, log)
			}
		}
	})
}

func TestABurstOfLargeEmailBreaksNoIsolate(t *testing.T) {
	slowtest.Only(t)
	withMailSite(t, func(s site, _ *mailRelay) {
		raw := mailThatRuns(`const raw = await new Response(request.raw).arrayBuffer()
			await scheduler.wait(2000)
			request.setReject(raw.byteLength / 2 ** 20 + " MiB")`)
		raw += strings.Repeat("x", email.MaxIncoming-len(raw))

		var all sync.WaitGroup
		for range slowtest.Pick(6, 50) { // six are more than an isolate holds
			all.Go(func() { s.deliver("ann@b.test", raw, "rejected: 25 MiB") })
		}
		all.Wait()
	})
}

func TestASlowRelayDelaysOnlyTheLargeEmailThatSends(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		padding := strings.Repeat("x", 17<<20) // two do not run at once
		sender := func(to string) string {
			return mailThatRuns(`await env.EMAIL.send({ ...draft, to: "`+to+`" }).catch(() => {})
				await scheduler.wait(10_000)`) + padding
		}
		var all sync.WaitGroup
		start := func(raw, want string) {
			all.Go(func() { s.deliver("ann@b.test", raw, want) })
			synctest.Wait()
		}

		slow := sender("slow@b.test")
		start(slow, "accepted")
		start(slow, "waiting for the relay")
		began := time.Now()
		s.deliver("ann@b.test", mailThatRuns(`return`)+padding, "accepted")
		if took := time.Since(began); took > 10*time.Second {
			s.t.Errorf("a handler that sends nothing has waited for %v", took)
		}
		all.Wait()
		relay.takeOne(s.t)

		quick := sender("bob@b.test")
		for range 3 {
			start(quick, "accepted")
		}
		all.Wait()
	})
}

func TestLargeEmailThatSendsThroughAnObjectGivesUpItsTurn(t *testing.T) {
	slowtest.Only(t)
	withMailSite(t, func(s site, relay *mailRelay) {
		padding := strings.Repeat("x", 17<<20) // two do not run at once
		const send = `await inside('await env.EMAIL.send({ ...draft, to: "slow@b.test" });' +
			'return new Response()');`
		for _, c := range []struct {
			handler   string
			keepsTurn bool
		}{
			{send, false},
			{send, false}, // the first has left no charge
			{`const held = new Uint8Array(40 << 20);` + send + `return held.length`, true},
		} {
			var sender sync.WaitGroup
			sender.Go(func() { s.deliver("ann@b.test", mailThatRuns(c.handler)+padding, "accepted") })
			synctest.Wait()

			began := time.Now()
			s.deliver("ann@b.test", mailThatRuns(`return`)+padding, "accepted")
			if took := time.Since(began); (took > 10*time.Second) != c.keepsTurn {
				s.t.Errorf("%s\nthe next message has waited for %v", c.handler, took)
			}
			sender.Wait()
			relay.takeOne(s.t)
		}
	})
}
