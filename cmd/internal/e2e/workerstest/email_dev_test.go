//go:build slow

package workerstest

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

const (
	postedEmailPath = "/cdn-cgi/handler/email?from=ann@b.test&to=help@a.test"
	postedEmail     = "From: ann@b.test\nBcc: a@b.test,\n b@b.test\nMessage-ID: <1@b.test>\n\n"
)

// saveSignIn saves a project that sends and receives. keys end in a comma.
func saveSignIn(t *testing.T, dir, keys string) string {
	save(t, dir, files{"wrangler.json": `{` + keys + `"name": "desk", "main": "w.js",
			"workers_dev": false, "compatibility_date": "2026-06-01", "env": {"staging": {}}}`,
		"w.js": `export default {
			async fetch(request, env) {
				if (!request.url.endsWith("/sign-in")) return new Response("fetch")
				await env.EMAIL.send({ from: "help@a.test", to: "ann@example.com", subject: "Grüße",
					text: "Open /enter?token=42" })
				return new Response("sent")
			},
			async email(message) {
				const text = await new Response(message.raw).text()
				if (/throw|b@b/.test(text)) throw new Error("broken")
				if (text.includes("spam")) return message.setReject("no spam")
				await message.forward("bob@b.test", new Headers({ "X-Desk": "1" }))
			},
		}`})
	return dir
}

const signInBinding = `"send_email": [{"name": "EMAIL"}],`

func TestDevShowsEmailAndDeliversWhatIsPosted(t *testing.T) {
	t.Parallel()
	dir := saveSignIn(t, t.TempDir(), signInBinding)
	d := startDev(t, dir)
	d.answers("/sign-in", "sent")
	d.find(`subject=Grüße text="Open /enter\?token=42`)

	url := d.url + postedEmailPath
	wantPostReply(t, url, postedEmail+"hi", 200, "Worker successfully processed email")
	wantPostReply(t, url, postedEmail+"spam", 400, "reason: no spam")
	wantPostReply(t, url, postedEmail+"throw", 500, "broken")
	wantPostReply(t, url, "Subject: a\n\nb", 400, "no message id")
	wantPostReply(t, url+"&worker=none", postedEmail, 404, "is not running")
	wantPostReply(t, url+"&worker=desk&format=json", postedEmail, 200,
		`"forwards":[{"recipient":"bob@b.test","headers":[["x-desk","1"]]`)
	d.mentions("/cdn-cgi/ringfence/emails", `"to":["bob@b.test"]`)

	save(t, dir, files{"w.js": `export default { fetch: () => new Response("bare") }`})
	d.comesTo("/", "bare")
	wantPostReply(t, url, postedEmail, 500, "does not export an email() handler")
}

func TestKitReadsEmail(t *testing.T) {
	part := pagetest.FindPart(t, pagetest.Read(t, manual+"testing.md"), "email")
	runNodeTest(t, saveSignIn(t, kitProject(t), signInBinding),
		kitTest(strings.TrimPrefix(strings.Trim(part, "\n `"), "js\n")))
}

func TestEditorsPreviewShowsEmailAndAClusterDoesNot(t *testing.T) {
	t.Parallel()
	relay := httptest.NewUnstartedServer(nil) // it never answers, so a real send would fail
	defer relay.Close()
	c := startCluster(t, saveSignIn(t, t.TempDir(), signInBinding), 1, true, "slow",
		func(o *local.Options) {
			o.Flags = append(o.Flags, "--email-relay", "smtp://"+relay.Listener.Addr().String(),
				"--email-domains", "a.test")
		})
	version := c.does("deploy", "--host", "*", "--json").deployed().Version
	wantPostReply(t, "http://"+c.All[0].Web+postedEmailPath, postedEmail, 200, "fetch")
	c.answers("", "/cdn-cgi/ringfence/emails", "fetch")

	preview := "http://" + c.All[0].HTTP + "/v1/admin/worker-preview"
	wantPostReply(t, preview, `{"do":"start","worker":"desk","version":"`+version+`"}`, 200, "")
	wantPostReply(t, preview, `{"do":"fetch","path":"/sign-in"}`, 200, `"sent"`)
	wantPostReply(t, preview, `{"do":"events"}`, 200, "token=42")
}
