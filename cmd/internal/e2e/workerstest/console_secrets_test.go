//go:build slow

package workerstest

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const carelessCode = `import { DurableObject } from "cloudflare:workers"
export class shops extends DurableObject {
  async keep() {
    const key = this.env.KEY
    this.ctx.storage.sql.exec("CREATE TABLE IF NOT EXISTS keys AS SELECT ? AS key, 'vase'", key)
    await this.ctx.storage.put({ text: key, map: new Map([["key", new Set([key])]]) })
    await this.env.KV.put("key", key)
  }
  tell() { return { key: this.env.KEY, lot: "vase" } }
  fail() { throw new Error("wrong key " + this.env.KEY) }
}
export default {
  async fetch(request, env) {
    await env.OWN.getByName("a").keep()
    await env.OWN.getByName("a").fail().catch(() => {})
    return new Response((await env.OWN.getByName("a").tell()).key)
  },
}`

// startCareless deploys a Worker that stores, returns and throws its secret. Another Worker has a
// secret, but no code yet. It returns a token for each role.
func startCareless(t *testing.T) (admin *cluster, tokens map[string]string) {
	admin, ci, deployer := startTenants(t)
	save(t, ci.project, files{"w.js": carelessCode})
	admin.run(0, secretValue, "secret", "put", "KEY", "--name", "shop")
	admin.run(0, secretValue+"-idle", "secret", "put", "IDLE", "--name", "idle")
	admin.does("deploy", ci.project)
	admin.answers("shop.test", "/", secretValue) // the code still gets the value

	tokens = map[string]string{"deployer": deployer}
	for _, role := range []string{"admin", "reader", "client"} {
		tokens[role] = strings.TrimSpace(admin.does("token", "create", role, "--role", role).out)
	}
	return admin, tokens
}

func TestNoRoleIsShownASecret(t *testing.T) {
	t.Parallel()
	admin, tokens := startCareless(t)
	encoded := base64.StdEncoding.EncodeToString([]byte(secretValue[:24]))

	marked := map[string]bool{}
	for _, object := range []string{table, "RingfenceVault/tokens", "shops/a",
		"RingfenceKV/shop.KV"} {
		class, _, _ := strings.Cut(object, "/")
		for role, token := range tokens {
			for _, request := range []string{"objects", "inspect", "storage", "storage-plain",
				"tables", "sql", "call tell", "call fail", "summaries", "errors", "failing"} {
				operation, method, _ := strings.Cut(request, " ")
				status, text := admin.askAs(token, operation, fmt.Sprintf(`{"object": %q,
					"objects": [%[1]q], "class": %q, "method": %q, "query": "SELECT * FROM keys"}`,
					object, class, method))
				if strings.Contains(text, secretValue) || strings.Contains(text, encoded) {
					t.Errorf("%s of %s shows %s a secret: %.600s", request, object, role, text)
				}
				if class == "RingfenceVault" && operation == "storage" && status != 403 {
					t.Errorf("%s reads the vault: %d %.600s", role, status, text)
				}
				marked[role+" "+request+" "+object] = strings.Contains(text, "[secret KEY]")
			}
		}
	}
	for _, seen := range []string{"admin storage " + table, "admin call tell shops/a",
		"client call tell shops/a", "reader storage-plain shops/a", "deployer sql shops/a",
		"deployer tables shops/a", "reader errors shops/a"} {
		if !marked[seen] {
			t.Errorf("%s does not name the secret, so a search for it proves nothing", seen)
		}
	}

	admin.does("storage", table).says("secret KEY", "secret IDLE").lacks(secretValue)
	admin.does("storage", table, "--json").lacks(secretValue)
	admin.does("inspect", table).lacks(secretValue)
	admin.does("storage", "shops/a").says(secretValue) // commands that copy data stay exact
}

func TestNoPageShowsASecretInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	admin, tokens := startCareless(t)
	u := user{browser.Start(t)}
	open := func(page string) {
		u.Do(chromedp.Navigate("http://" + admin.All[1].HTTP + "/ui/#/" + page))
	}
	wantHidden := func(selector, text string) {
		t.Helper()
		u.shows(selector, text)
		u.Until(fmt.Sprintf(`!document.body.innerHTML.includes(%q)`, secretValue))
	}

	u.Do(chromedp.EmulateViewport(1280, 900))
	open("object/" + table)
	u.logIn(tokens["admin"])
	u.shows(".storage", "worker/shop")
	u.Until(`(b => (b?.click(), !b))([...document.querySelectorAll(".storage button")].
		find(b => b.textContent === "More"))`)
	wantHidden(".storage", "[secret KEY]")
	u.Picture("TABLE_PICTURE")

	open("object/shops/a")
	wantHidden(".storage", `[["key", ["[secret KEY]"]]]`)
	u.Until(`(m => m && (m.value = "tell", m.dispatchEvent(new Event("change")), m.value === "tell"))(
		document.querySelector("form.call [name=method]"))`)
	u.click("form.call button")
	wantHidden("form.call", "[secret KEY]")
	u.Picture("RESULT_PICTURE")

	open("store/RingfenceKV/shop.KV")
	wantHidden(".store", "[secret KEY]")
}
