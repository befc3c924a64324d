package workflow_test

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/js"
)

// outbox is a relay that keeps the texts of its messages.
type outbox chan []byte

func (o outbox) Send(_ context.Context, m email.Message) error {
	o <- m.Raw
	return nil
}

func TestAMailLoopThroughEventsEnds(t *testing.T) {
	for _, replays := range []bool{false, true} {
		sent := make(outbox, 1)
		cfg := js.Config{Isolates: 1, EmailRelay: sent, EmailDomains: email.Domains{"a.test"}}
		runRigIn(t, cfg, replays, func(r *rig) {
			p := r.makeProgram(`for (;;) {
				await step.waitForEvent("mail", { type: "mail" })
				await step.do("tell", () => this.env.EMAIL.send({ from: "app@a.test",
					to: "dead@b.test", subject: "New mail", text: "-" })
					.then(() => note("sent"), (error) => note(error.code)))
			}`)
			p.Code = bytes.Replace(p.Code, []byte("export default {"), []byte(`export default {
				email: async (_, env) => (await env.JOB.get("a")).sendEvent({ type: "mail" }),`), 1)
			p.Local = []binding.Binding{{Kind: binding.SendEmail, Name: "EMAIL", Props: "{}"}}
			r.Source.Program.Store(p)
			r.use("", "create", `{"id":"a"}`, `{"id":"a"}`)

			deliver := func(from, raw string) {
				err := r.Runtime.Email(r.t.Context(), p, email.Incoming{From: from, To: "app@a.test",
					Raw: strings.NewReader(raw), Size: int64(len(raw))})
				if err != nil {
					r.t.Fatal(err)
				}
			}
			bounce := func() { deliver("", "Subject: failure notice\r\n\r\n"+string(<-sent)) }

			for range 2 { // a person's message starts afresh
				deliver("ann@b.test", "Subject: Hi\r\n\r\n")
				r.expect(time.Second, "sent")
				bounce()
				r.expect(time.Second, "sent")
				bounce()
				r.restartNode()
				r.expect(time.Second, "E_RECIPIENT_SUPPRESSED")
			}
		})
	}
}
