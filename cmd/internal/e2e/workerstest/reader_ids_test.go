//go:build slow

package workerstest

import (
	"bufio"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const (
	shippedID     = "0b9c7a1e-5f43-4c1d-9a55-3d2f6e8b7c10"
	hiddenIDsNote = "hidden from this reader"
)

// awaitTailLine reads a tail of the admin API until a line has a text.
func (c *cluster) awaitTailLine(token, query, text string) {
	c.t.Helper()
	r, err := http.NewRequest(http.MethodGet, "http://"+c.All[1].HTTP+"/v1/admin/tail?"+query, nil)
	check(c.t, err)
	r.Header.Set("Authorization", "Bearer "+token)
	resp, err := (&http.Client{Timeout: patience}).Do(r)
	check(c.t, err)
	defer resp.Body.Close()

	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if strings.Contains(lines.Text(), text) {
			return
		}
	}
	c.t.Fatalf("the tail with %s lacks %q", query, text)
}

func TestAReaderSeesIDsOnlyIfItsTokenSaysSo(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	c := startAPI(t, t.TempDir(), 3)
	save(t, c.project, files{
		"wrangler.json": `{"name": "lobby", "main": "w.js", "compatibility_date": "2025-06-01"}`,
		"w.js": `export default { fetch({ url }) {
			const [place, id] = url.split("/").slice(3)
			console.log(place, "ships", id)
			throw new Error("cannot ship " + id)
		} }`})
	c.does("deploy")
	_, gateway := c.startGateway()
	c.run(shell.ExitUsage, "", "token", "create", "x", "--role", "admin", "--show-ids").
		says("only from readers")

	var ofAPI struct{ Token string }
	_, body := c.askAs(c.createToken("ann", "--role", "admin"), "token-create",
		`{"name": "api", "role": "reader", "expires": "1h", "show_ids": true}`)
	check(t, json.Unmarshal([]byte(body), &ofAPI))
	plain := c.createToken("plain", "--role", "reader")
	logs := c.createToken("logs", "--role", "reader", "--show-ids")
	c.does("token", "list").says("logs +reader .* --show-ids").lacks("plain .*--show-ids")

	for _, token := range []string{plain, logs, ofAPI.Token} {
		shown, absent, found := shippedID, "hidden", "cannot ship"
		if token == plain {
			shown, absent, found = "[hidden]", shippedID, hiddenIDsNote
		}
		want := func(what, got, text string) {
			t.Helper()
			if !strings.Contains(got, text) || strings.Contains(got, absent) {
				t.Fatalf("%s: got %s; want %q without %q", what, got, text, absent)
			}
		}

		live := dialTail(t, c.createTail(token))
		var created struct{ Result struct{ URL string } }
		_, body := c.askAPI(token, "POST", "workers/scripts/lobby/tails",
			`{"filters": [{"query": "`+shippedID+`"}]}`)
		check(t, json.Unmarshal([]byte(body), &created))
		searching := dialTail(t, created.Result.URL)
		visitHost(t, c.All[2], "lobby.test", "/node/"+shippedID)
		readTail(t, live, patience, "node ships "+shown)
		visitHost(t, gateway, "lobby.test", "/gateway/"+shippedID)
		readTail(t, live, patience, "gateway ships "+shown)
		readTail(t, searching, patience, found)

		cmdtest.Eventually(t, "the gateway has reported its request", func() bool {
			_, got := c.askAs(token, "worker-requests", `{"worker": "lobby"}`)
			return strings.Contains(got, "/gateway/")
		})
		for _, operation := range []string{"errors", "failing", "worker-requests"} {
			_, got := c.askAs(token, operation, `{"worker": "lobby"}`)
			want(operation, got, shown)
		}
		_, got := c.askAs(token, "errors", `{"search": "`+shippedID+`"}`)
		want("a search of the errors", got, found)
		c.awaitTailLine(token, "since=1h", "node/"+shown)
		c.awaitTailLine(token, "since=1h&search="+shippedID, found)

		reader := &cluster{t: t, project: c.project}
		reader.does("login", token, "--server", c.All[0].Listen)
		past := strings.Fields("tail lobby --since 1h --no-follow --search")
		r := reader.does(append(past, "cannot ship")...)
		r.lacks(hiddenIDsNote)
		want("tail", r.out, "gateway/"+shown)
		r = reader.does(append(past, shippedID)...)
		want("tail --search", r.out+r.errors, found)
		reader.does("logout")
	}
}

func TestHiddenIDsAreExplainedAndGrantedInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	admin, _, _, reader := startTeam(t)
	u := user{browser.Start(t)}
	open := func(page string) { u.Until(`(location.hash = "#/` + page + `", true)`) }
	u.Do(chromedp.EmulateViewport(1280, 900), chromedp.Navigate("http://"+admin.All[1].HTTP+"/ui/"))

	u.logIn(reader)
	u.shows(".failing", "shop")
	open("workers/shop?search=" + resetToken)
	u.shows(".errors", hiddenIDsNote)
	open("tail?search=" + resetToken)
	u.shows(".events", hiddenIDsNote)

	u.click("#logout")
	u.logIn(admin.createToken("eve", "--role", "admin"))
	u.shows(".events", resetToken)
	open("tokens")
	u.shows(".tokens table", "eve")
	u.Until(`(document.querySelector(".tokens [name=name]").value = "logs", true)`)
	u.click("[name=show_ids]")
	u.click(".tokens button.main")
	u.shows(".tokens table", "reader, sees IDs")
}
