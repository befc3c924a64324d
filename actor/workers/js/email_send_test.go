package js_test

import (
	"context"
	"errors"
	"log/slog"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// mailRelay refuses mail for some recipients, and takes a minute to reach slow@.
type mailRelay struct {
	mu   sync.Mutex
	sent []email.Message
}

func (r *mailRelay) Send(ctx context.Context, m email.Message) error {
	switch m.To[0] {
	case "refused@b.test":
		return &email.Error{Code: "E_DELIVERY_FAILED", Text: "no such user"}
	case "typo@b.test":
		return &email.Error{Code: "E_DELIVERY_FAILED", Text: "no such user", IsOfMessage: true}
	case "denied@b.test":
		return &email.Error{Code: "E_DELIVERY_FAILED",
			Text: "554 <denied@b.test>: Relay access denied"}
	case "held@b.test":
		return errors.New("the cluster is on hold")
	case "slow@b.test":
		if err := sleep.For(ctx, time.Minute); err != nil {
			return err
		}
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.sent = append(r.sent, m)
	return nil
}

func (r *mailRelay) takeOne(t *testing.T) email.Message {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.sent) != 1 {
		t.Fatalf("the relay has got %d messages, want 1", len(r.sent))
	}

	m := r.sent[0]
	r.sent = nil
	return m
}

// newMailProgram is siteCode with a handler email, in which request is the message.
func newMailProgram() *program.Program {
	code := strings.NewReplacer(
		"export default {", "export default { email: (m, env, ctx) => run(null, m, env, ctx),",
		"notes = []", "async use(f, arg) { return await f(arg) }").Replace(siteCode)
	p := jstest.NewProgram(code + `
		import { EmailMessage } from "cloudflare:email"
		globalThis.EmailMessage = EmailMessage
		globalThis.draft = { from: "app@a.test", to: "ann@b.test", subject: "Hi", text: "Hello" }`)
	p.Secrets = map[string]string{"KEY": "a-secret-of-some-length"}
	for name, rules := range map[string]string{"EMAIL": `{}`,
		"ONE":  `{"destination_address": "ann@b.test", "allowed_sender_addresses": ["app@a.test"]}`,
		"NONE": `{"allowed_destination_addresses": []}`} {
		p.Local = append(p.Local, binding.Binding{Kind: binding.SendEmail, Name: name, Props: rules})
	}
	return p
}

func withMailSite(t *testing.T, test func(site, *mailRelay)) {
	withMailProgram(t, newMailProgram(), test)
}

func withMailProgram(t *testing.T, p *program.Program, test func(site, *mailRelay)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		relay := new(mailRelay)
		w := jstest.NewWith(t, js.Config{Isolates: 1, Budget: 256 << 20, EmailRelay: relay,
			EmailDomains: email.Domains{"a.test"}}, p)
		test(site{t, w.Runtime, p, w}, relay)
	})
}

func TestEmailThatBreaksARuleGetsItsCode(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		const raw = `raw: "From: app@a.test\nMessage-ID: <1@a.test>`
		const large = `attachments: [{ content: new Uint8Array(4 << 20) }]`
		for _, c := range [][3]string{
			{"EMAIL", `from: undefined`, "FIELD_MISSING"},
			{"EMAIL", `to: []`, "FIELD_MISSING"},
			{"EMAIL", `subject: undefined`, "FIELD_MISSING"},
			{"EMAIL", `subject: "x".repeat(999)`, "VALIDATION_ERROR"},
			{"EMAIL", `to: "ann@b.test, eve@b.test"`, "VALIDATION_ERROR"},
			{"EMAIL", `to: "ann@b.test\r\nBcc: <eve@b.test>"`, "VALIDATION_ERROR"},
			{"EMAIL", raw + `\rFrom: boss@b.test\n\n"`, "VALIDATION_ERROR"},
			{"EMAIL", raw + `\nReceived: x\n\n"`, "VALIDATION_ERROR"},
			{"EMAIL", `attachments: [{ content: "", type: "a/b\r\nX: y" }]`, "VALIDATION_ERROR"},
			{"EMAIL", `from: "app@sub.a.test"`, "SENDER_NOT_VERIFIED"},
			{"ONE", `from: "boss@a.test"`, "SENDER_NOT_VERIFIED"},
			{"ONE", `bcc: "eve@b.test"`, "RECIPIENT_NOT_ALLOWED"},
			{"NONE", ``, "RECIPIENT_NOT_ALLOWED"},
			{"EMAIL", `cc: Array(50).fill("bob@b.test")`, "TOO_MANY_RECIPIENTS"},
			{"EMAIL", `attachments: Array(33).fill({ content: "" })`, "TOO_MANY_ATTACHMENTS"},
			{"EMAIL", large, "CONTENT_TOO_LARGE"},
			{"EMAIL", `headers: { Date: "x" }`, "HEADER_NOT_ALLOWED"},
			{"EMAIL", `headers: { BCC: "eve@b.test" }`, "HEADER_USE_API_FIELD"},
			{"EMAIL", `headers: { "X-A\nBcc": "x" }`, "HEADER_NAME_INVALID"},
			{"EMAIL", `headers: { "X-A": "x\nBcc: eve@b.test" }`, "HEADER_VALUE_INVALID"},
			{"EMAIL", `headers: { "list-unsubscribe": "<http://a.test>" }`, "HEADER_VALUE_INVALID"},
			{"EMAIL", `headers: { "X-A": "x".repeat(2049) }`, "HEADER_VALUE_TOO_LONG"},
			{"EMAIL", `headers: Array(9).fill(["X-A", "x".repeat(2000)])`, "HEADERS_TOO_LARGE"},
			{"EMAIL", `headers: Array(21).fill(["Comments", "x"])`, "HEADERS_TOO_MANY"},
			{"EMAIL", `to: "refused@b.test"`, "DELIVERY_FAILED"},
		} {
			s.is(`return env.`+c[0]+`.send({ ...draft, `+c[1]+` }).catch((e) => e.code)`,
				`"E_`+c[2]+`"`)
		}

		s.is(`return env.ONE.send({ ...draft, `+large+` })`, `{"messageId":"<...`)
		relay.takeOne(s.t)
	})
}

func TestRawEmailLosesItsBccAndGetsItsID(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		id := s.get(runs(`const raw = "From: App <app@a.test>\nbcc: x@b.test,\n y@b.test\n" +
				"Date: today\nMessage-ID: <1@a.test>\n\nBcc: text\n"
			const sent = await env.ONE.send(new EmailMessage("app@a.test", undefined, raw))
			return new Response(sent.messageId)`))

		want := "From: App <app@a.test>\r\nDate: today\r\nMessage-ID: " + id + "\r\n\r\nBcc: text\r\n"
		if m := relay.takeOne(s.t); string(m.Raw) != want || m.To[0] != "ann@b.test" {
			s.t.Errorf("got %q", m)
		}
	})
}

const readBack = `
import email, email.policy, sys
raw = sys.stdin.buffer.read()
assert raw.isascii() and b"hidden" not in raw and max(map(len, raw.splitlines())) <= 998
m = email.message_from_bytes(raw, policy=email.policy.default)
print(*sorted(m.keys()))
print(m["subject"] == "Grüße 🙂 " * 20 + "x Bcc: eve@b.test", m["x-long"] == "x" * 2048)
for name in "from", "to", "cc":
    print([(a.display_name, a.addr_spec) for a in m[name].addresses])
for p in m.walk():
    assert not p.defects, p.defects
    content = None if p.is_multipart() else p.get_content()
    print(p.get_content_type(), p.get_filename(), p["content-id"], repr(content))
`

func TestPythonReadsEmailBack(t *testing.T) {
	slowtest.Only(t)
	var m email.Message
	withMailSite(t, func(s site, relay *mailRelay) {
		s.is(`return env.EMAIL.send({ from: { name: "Müller, Jörg", email: "app@a.test" },
			to: [{ name: 'A"\r\nCc: eve@b.test', email: "ann@b.test" }], bcc: "hidden@b.test",
			cc: "Acme, Inc. <bob@b.test>", subject: "Grüße 🙂 ".repeat(20) + "x\r\nBcc: eve@b.test",
			text: "ä \n.\n..b", html: "<img src=cid:logo>", headers: { "X-Long": "x".repeat(2048) },
			attachments: [
				{ filename: "Maß\n.pdf", type: "application/pdf", content: "AAH/" },
				{ filename: "a.txt", type: "text/plain", content: "süß" },
				{ filename: "l.png", type: "image/png", disposition: "inline", contentId: "logo",
					content: new Uint8Array([1, 2, 3]).subarray(1) }] })`, `{"messageId":"<...`)
		m = relay.takeOne(s.t)
	})
	if !slices.Equal(m.To, []string{"ann@b.test", "bob@b.test", "hidden@b.test"}) {
		t.Errorf("the recipients are %q", m.To)
	}

	const want = `Cc Content-Type Date From MIME-Version Message-ID Subject To X-Long
True True
[('Müller, Jörg', 'app@a.test')]
[('A" Cc: eve@b.test', 'ann@b.test')]
[('Acme, Inc.', 'bob@b.test')]
multipart/mixed None None None
multipart/related None None None
multipart/alternative None None None
text/plain None None 'ä \r\n.\r\n..b'
text/html None None '<img src=cid:logo>'
image/png l.png <logo> b'\x02\x03'
application/pdf Maß .pdf None b'\x00\x01\xff'
text/plain a.txt None 'süß'
`
	python := exec.Command("python3", "-X", "utf8", "-c", readBack)
	python.Stdin = strings.NewReader(string(m.Raw))
	if got, err := python.CombinedOutput(); string(got) != want {
		t.Errorf("%v: Python reads\n%s\nfrom\n%s", err, got, m.Raw)
	}
}

func TestEmailBindingIsMissingWithoutARelay(t *testing.T) {
	p := newMailProgram()
	w := jstest.NewWith(t, js.Config{}, p)
	s := site{t, w.Runtime, p, w}

	s.is(`return [typeof env.EMAIL, "EMAIL" in env]`, `["undefined",false]`)
	s.wantMail(`await request.forward("bob@b.test")`, "start it with --email-relay")
}

// refusedRequests is a js.Offline.
type refusedRequests struct{ atomic.Int32 }

func (r *refusedRequests) NoteRequest()      { r.Add(1) }
func (r *refusedRequests) NoteSecret(string) {}

func TestTheRuntimeOfAReplaySendsNoEmail(t *testing.T) {
	var relay mailRelay
	var refused refusedRequests
	p := newMailProgram()
	w := jstest.NewWith(t, js.Config{Offline: &refused, EmailRelay: &relay,
		EmailDomains: email.Domains{"a.test"}}, p)
	s := site{t, w.Runtime, p, w}

	for _, call := range []string{`env.EMAIL.send(draft)`, `request.reply(draft)`,
		`request.forward("bob@b.test")`} {
		s.wantMail("await "+call, "nothing leaves a check")
	}
	if len(relay.sent) != 0 || refused.Load() != 3 {
		t.Errorf("%d messages have left, and %d were noted", len(relay.sent), refused.Load())
	}
}

func TestEmailForASlowRelayLeavesRoomInTheBudget(t *testing.T) {
	slowtest.Only(t)
	withMailSite(t, func(s site, _ *mailRelay) {
		s.is(`const attachments = [{ content: new Uint8Array(3 << 20) }]
			const send = () => env.EMAIL.send({ ...draft, to: "slow@b.test", attachments })
			return Promise.all(Array.from({ length: 30 }, send)).catch((e) => e.code)`,
			`"E_RATE_LIMIT_EXCEEDED"`)
		if m := s.rt.Memory(); m.Bytes["bodies"] > m.Budget*5/9 {
			s.t.Errorf("email holds %d of %d bytes", m.Bytes["bodies"], m.Budget)
		}

		time.Sleep(2 * time.Minute)
		if held := s.rt.Memory().Bytes["bodies"]; held != 0 {
			s.t.Errorf("%d bytes stay charged", held)
		}
	})
}

func TestATransactionCanSendEmail(t *testing.T) {
	withMailSite(t, func(s site, relay *mailRelay) {
		s.get(runs("await inside(`await ctx.storage.transaction(() => env.EMAIL.send(draft))`)"))
		if len(relay.sent) != 1 {
			s.t.Errorf("%d messages have left", len(relay.sent))
		}
	})
}

func TestAnOwnerThatIsCutOffSendsNoEmail(t *testing.T) {
	t.Parallel()
	if n := countEmailAroundACut(t); n != 1 {
		t.Errorf("%d messages have left for one write", n)
	}
}

// countEmailAroundACut lets an object confirm two writes, of which only the first commits.
func countEmailAroundACut(t *testing.T) int {
	relay := new(mailRelay)
	synctest.Test(t, func(t *testing.T) {
		var c *nodetest.Cluster
		source := new(jstest.Source)
		source.Program.Store(newMailProgram())
		rt := js.New(js.Config{Source: source, Isolates: 1, Logger: slog.New(slog.DiscardHandler),
			EmailRelay: relay, EmailDomains: email.Domains{"a.test"},
			Objects: func(id actor.ID) actor.Ref { return c.Client().Object(id.Class, id.Key) }})
		t.Cleanup(rt.Close)
		c = nodetest.Start(t, 3, rt.Class())
		s := site{t: t, rt: rt, program: source.Program.Load()}

		s.want("return inside(`"+`
			const order = (to) => (ctx.storage.put(to, 1), env.EMAIL.send({ ...draft, to }))
			await order("kept@b.test")
			setTimeout(() => order("lost@b.test"), 100)
			return new Response("ok")`+"`)", "ok")
		old := c.Owner("Room", "a")
		c.Cut(old)
		time.Sleep(10 * time.Second)
		c.Heal(old)
		time.Sleep(10 * time.Second)

		s.want("return inside(`return Response.json([...ctx.storage.kv.list()])`)",
			`[["kept@b.test",1]]`)
	})
	return len(relay.sent)
}
