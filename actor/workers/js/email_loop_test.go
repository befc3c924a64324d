package js_test

import (
	"fmt"
	"net/mail"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// A responder answers a message that was relayed. run is a field that its answer must contain.
type responder func(m email.Message, run string) (from, raw string)

// bounceAsText returns the header as qmail does, without MIME or Auto-Submitted.
func bounceAsText(m email.Message, run string) (from, raw string) {
	return "", run + "Subject: failure notice\r\n\r\n--- Below this line is a copy.\r\n\r\n" +
		string(m.Raw)
}

func bounceWithAnotherID(m email.Message, run string) (from, raw string) {
	m.Raw = []byte(strings.Replace(string(m.Raw), idOf(m), "<new@relay.test>", 1))
	return bounceAsText(m, run)
}

// replyToAll ignores Auto-Submitted.
func replyToAll(m email.Message, run string) (from, raw string) {
	return m.To[0], fmt.Sprintf("%sAuto-Submitted: auto-replied (away)\r\nIn-Reply-To: %s\r\n"+
		"Message-ID: <away@office.test>\r\n\r\nAway\r\n", run, idOf(m))
}

func replyInPerson(m email.Message, run string) (from, raw string) {
	return m.To[0], fmt.Sprintf("%sIn-Reply-To: %s\r\nReferences: %[2]s\r\n"+
		"Message-ID: <2@b.test>\r\n\r\n%s", run, idOf(m), m.Raw)
}

func idOf(m email.Message) string {
	parsed, err := mail.ReadMessage(strings.NewReader(string(m.Raw)))
	if err != nil {
		panic(err)
	}
	return parsed.Header.Get("Message-ID")
}

func (r *mailRelay) takeAll() (all []email.Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all, r.sent = r.sent, nil
	return all
}

const maxExchange = 50

// exchange delivers a message, and then the answers to what the handler sends. No delivery may be
// deferred. It returns what was sent, and stops after maxExchange messages.
func (s site) exchange(relay *mailRelay, handler string, answer responder) []email.Message {
	s.t.Helper()
	first := mailThatRuns(handler)
	run := strings.SplitAfter(first, "\r\n")[1]
	s.deliver("ann@b.test", first, "accepted")

	sent := relay.takeAll()
	for i := 0; i < len(sent) && len(sent) < maxExchange; i++ {
		if sent[i].From == "" {
			continue
		}
		from, raw := answer(sent[i], run)
		err := s.rt.Email(s.t.Context(), s.program, email.Incoming{From: from, To: "app@a.test",
			Raw: strings.NewReader(raw), Size: int64(len(raw))})
		if _, isRejected := err.(*email.Rejection); err != nil && !isRejected {
			s.t.Errorf("%s\nan answer is deferred: %v", handler, err)
		}
		sent = append(sent, relay.takeAll()...)
	}
	return sent
}

func TestMailLoopsEndWithinTenMessages(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		const send = `const send = (to) => env.EMAIL.send({ ...draft, to });`
		for _, handler := range []string{
			`await send("team@b.test")`,
			`await send(crypto.randomUUID() + "@b.test")`,
			`await send("team@b.test"); await send("boss@b.test")`,
			`await Promise.allSettled([send("team@b.test"), send("boss@b.test")])`,
			`ctx.waitUntil(scheduler.wait(9).then(() => send("team@b.test")))`,
			`await send("team@b.test").catch((cause) => { throw new Error("none", { cause }) })`,
			`await inside('await env.EMAIL.send(draft); return new Response()')`,
			`await request.forward("team@b.test")`,
			`await Promise.allSettled([send("team@b.test"), request.forward("team@b.test")])`,
		} {
			for i, answer := range []responder{bounceAsText, bounceWithAnotherID, replyToAll} {
				if n := len(s.exchange(relay, send+handler, answer)); n < 2 || n > 10 {
					s.t.Errorf("%s\nresponder %d has got %d messages", handler, i, n)
				}
			}
		}
		if !strings.Contains(s.world.Log(), `ERROR msg="Uncaught Error: cannot send to`) {
			s.t.Error("the log has no refusal")
		}
	})
}

// passOn delivers a message unchanged, as if its recipient were the Worker itself.
func passOn(m email.Message, run string) (from, raw string) { return m.From, run + string(m.Raw) }

func TestWorkersStopAnsweringEachOther(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		for _, handler := range []string{
			`await env.EMAIL.send(draft)`,
			`await request.reply({ from: "app@a.test", subject: "Re", text: "Thanks" })`,
			`await inside('await env.EMAIL.send(draft); return new Response()')`,
		} {
			sent := s.exchange(relay, handler, passOn)
			if len(sent) != 8 {
				s.t.Errorf("%s\n%d messages have left, want 8", handler, len(sent))
			}
			for _, m := range sent {
				if strings.Contains(string(m.Raw), "Auto-Submitted") {
					s.t.Fatalf("%s\nthis message forbids a reply:\n%s", handler, m.Raw)
				}
			}
		}
	})
}

func TestMailLoopsThroughAServiceEnd(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		p := newMailProgram()
		p.External = []binding.Binding{{Kind: binding.Service, Name: "SELF", Target: p.Worker}}
		s.program = p
		s.world.Source.Program.Store(p)

		sent := s.exchange(relay, `await env.SELF.fetch("http://self/",
			{ headers: { run: "await env.EMAIL.send(draft); return new Response()" } })`,
			bounceAsText)
		if len(sent) != 2 {
			s.t.Errorf("%d messages have left, want 2", len(sent))
		}
	})
}

func TestTheRemedyForAMailLoopEndsItWithoutAnError(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		for _, answer := range []responder{bounceAsText, replyToAll} {
			sent := s.exchange(relay, `
				if (!request.from || request.headers.has("Auto-Submitted")) return
				await env.EMAIL.send(draft)`, answer)
			if len(sent) != 1 || strings.Contains(s.world.Log(), "ERROR") {
				s.t.Errorf("%d messages have left, want 1 and no error", len(sent))
			}
		}
	})
}

func TestAHandlerMayTryOtherRecipientsAfterABounce(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		sent := s.exchange(relay, `const to = (shared.left ??= ["a", "b", "c"]).shift()
			if (to) await env.EMAIL.send({ ...draft, to: to + "@b.test" })`, bounceAsText)
		if len(sent) != 3 {
			s.t.Fatalf("%d messages have left, want 3", len(sent))
		}

		for i, m := range sent {
			isMarked := strings.Contains(string(m.Raw), "\r\nAuto-Submitted: auto-generated\r\n")
			if isMarked != (i > 0) || m.From != "app@a.test" || len(idOf(m)) != len(idOf(sent[0])) {
				s.t.Errorf("got %q", m)
			}
		}
	})
}

func TestAConversationWithAPersonNeverEnds(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		answers := 0
		answer := func(m email.Message, run string) (from, raw string) {
			if answers++; answers%2 == 0 { // so the person answers marked messages too
				return replyToAll(m, run)
			}
			return replyInPerson(m, run)
		}

		sent := s.exchange(relay, `await env.EMAIL.send(draft)`, answer)
		if len(sent) != maxExchange {
			s.t.Errorf("only %d messages have left", len(sent))
		}
	})
}

func TestManyUnrelatedBouncesAreAllReported(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		for range 20 {
			s.deliver("", mailThatRuns(`await env.EMAIL.send(draft)`), "accepted")
			relay.takeOne(s.t)
		}
	})
}

func TestOnlyAFinalRefusalEndsTheDeliveriesOfAMessage(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		const forward, send = `request.forward("bob@b.test")`, `env.EMAIL.send(draft)`
		const back = `request.forward("back@b.test")`
		for _, c := range []struct {
			handler, want string
			sent          int
		}{
			{`await ` + forward + `; await ` + send, "accepted", 1},
			{forward + `; ` + back, "accepted", 1},
			{`await ` + send, "rejected: cannot handle the message: it would continue", 0},
			{back, "rejected: cannot handle", 0},
			{`await env.Room.getByName("a").use(request.forward, "back@b.test")`, "rejected", 0},
			{`request.setReject("own"); await ` + send, "rejected: own", 0},
			{`await ` + send + `.catch(() => {})`, "accepted", 0},
			{`await ` + send + `.catch(() => {}); null.x`, "deferred: TypeError", 0},
			{`throw new Error("the database is down; retry when it has come back")`, "deferred", 0},
			{`ctx.waitUntil(scheduler.wait(9).then(() => null.x)); await ` + send, "deferred", 0},
			{`await Promise.all([` + send + `, request.forward("refused@b.test")])`, "deferred", 0},
		} {
			raw := "Auto-Submitted: auto-generated\r\nX-Loop: app@a.test back@b.test\r\n" +
				"In-Reply-To: <12345678LOOPAAAAABBBBBCCCCCX@a.test>\r\n" + mailThatRuns(c.handler)
			s.deliver("", raw, c.want)
			if n := len(relay.takeAll()); n != c.sent {
				s.t.Errorf("%s\n%d messages have left, want %d", c.handler, n, c.sent)
			}
		}

		s.deliver("ann@b.test", "X-Loop: app@a.test bob@b.test\r\n"+mailThatRuns(`await `+forward),
			"rejected: cannot handle the message: it has come back")
	})
}

func TestAMessageInALoopIsStillStored(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		const send = `const { messageId } = await env.EMAIL.send(draft); if (messageId) null.x;`
		const invoice = "From: billing@b.test\r\nAuto-Submitted: auto-replied\r\n" +
			"In-Reply-To: <12345678LOOPAAAAABBBBBCCCCCX@a.test>\r\n"
		n := 0
		for _, handler := range []string{
			send + `console.log("stored")`,
			`await inside('` + send + `console.log("stored"); return new Response()')`,
		} {
			for _, m := range [][2]string{
				{"billing@b.test", invoice},
				{"", invoice},
				{"shop@a.test", "Message-ID: <12345678HOPHX@a.test>\r\n"},
			} {
				s.deliver(m[0], m[1]+mailThatRuns(handler), "accepted")
				n++
			}
		}

		s.logged(`msg=stored`, n)
		s.logged(`ERROR msg="cannot send to`, n)
		if sent := relay.takeAll(); len(sent) != 0 {
			t.Errorf("%d messages have left", len(sent))
		}
	})
}

func TestAnAddressThatNeedsQuotesCanBeAnswered(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		const ann, app = `"ann \"lee\""@b.test`, `"app+a b"@a.test`
		for handler, want := range map[string][3]string{
			`request.reply({ ...draft, from: request.to })`:                    {app, ann},
			`env.EMAIL.send({ ...draft, from: request.to, to: request.from })`: {app, ann},
			`request.forward("b@b.test")`:                                      {app, "b@b.test", ann},
		} {
			raw := mailThatRuns(`if (request.from !== 'ann "lee"@b.test') null.x; await ` + handler)
			err := s.rt.Email(s.t.Context(), s.program, email.Incoming{From: `ann "lee"@b.test`,
				To: "app+a b@a.test", Raw: strings.NewReader(raw), Size: int64(len(raw))})
			if err != nil {
				s.t.Fatalf("%s\n%v", handler, err)
			}

			m := relay.takeOne(s.t)
			if [3]string{m.From, m.To[0], m.ReturnTo} != want || m.Worker != s.program.Worker {
				s.t.Errorf("%s\ngot %q", handler, m)
			}
		}
		s.wantMail(`await env.EMAIL.send({ ...draft, to: "ann lee@b.test" })`, "invalid email")
	})
}

func TestTheRelaysAnswersAreNotedWithoutAddresses(t *testing.T) {
	withMailSite(t, func(s site, _ *mailRelay) {
		s.rt.Keep([]*program.Program{s.program})
		s.wantMail(`for (const to of ["ann", "typo", "held", "denied", "denied", "denied"]) {
			await env.EMAIL.send({ ...draft, to: to + "@b.test" }).catch(() => {}) }`, "accepted")

		for _, o := range s.rt.Traffic().Outcomes() {
			if p := o.Periods[0]; p.Succeeded == 1 && p.Failed == 3 && len(p.Sources) == 3 &&
				p.Error == "554 ADDRESS Relay access denied" {
				return
			}
		}
		s.t.Errorf("got %+v", s.rt.Traffic().Outcomes())
	})
}
