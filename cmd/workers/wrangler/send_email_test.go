package wrangler

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/program"
)

func TestSendEmailKeepsItsRestrictions(t *testing.T) {
	enter(t, files{"wrangler.jsonc": config(`"send_email": [{"name": "A", "remote": true},
		{"name": "B", "destination_address": "a@b", "allowed_sender_addresses": []}]`)})
	_, u := build(t, Options{})

	same(t, u.Local, []binding.Binding{{Kind: binding.SendEmail, Name: "A", Props: "{}"},
		{Kind: binding.SendEmail, Name: "B",
			Props: `{"destination_address":"a@b","allowed_sender_addresses":[]}`}})
}

func TestEmailWaitsForTheListenerOfAServiceWorker(t *testing.T) {
	enter(t, files{"src/index.ts": `addEventListener("email", async ({ message }) => {
		message.setReject(await new Response(message.raw).text())
	})`})
	_, u := build(t, Options{})
	rt := js.New(js.Config{})
	defer rt.Close()

	const raw = "Subject: Hi\r\n\r\n"
	says(t, rt.Email(t.Context(), &program.Program{Code: u.Code},
		email.Incoming{Raw: strings.NewReader(raw), Size: int64(len(raw))}), raw)
}
