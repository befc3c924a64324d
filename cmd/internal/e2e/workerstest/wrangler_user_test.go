//go:build slow

package workerstest

import (
	"regexp"
	"strings"
	"testing"
)

func TestWranglerShowsTheToken(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		c := startAPI(t, t.TempDir(), 1)
		created := c.does("token", "create", "ci", "--role", "deployer", "--worker", "shop")
		w := c.openWrangler(t, major, strings.TrimSpace(created.out))
		w.api = regexp.MustCompile(`BASE_URL=(\S+)`).FindStringSubmatch(created.errors)[1]
		w.does("whoami").says(`deployer/ci \(for shop\)`, `Ringfence at localhost.* 0{32}`)
		c.does("token", "revoke", "ci")
		w.refuses("whoami").says("revoked")
	})
}

func TestAPIIsNamedByTokenCreate(t *testing.T) {
	c := startAPI(t, t.TempDir(), 1)
	r := c.does("token", "create", "ann", "--role", "admin").says("BASE_URL="+c.findAPI(0)+"\n",
		"ACCOUNT_ID=0{32}\n", "API_TOKEN=TOKEN\n", "Warning: without .* to Cloudflare")
	if len(strings.Fields(r.out)) != 1 || strings.Contains(r.errors, strings.TrimSpace(r.out)) {
		t.Errorf("standard output must have the token, and nothing else may:\n%s%s", r.out,
			r.errors)
	}
	c.does("token", "create", "ro", "--role", "reader", "--json").says(`"api_base_url": ?"http`)
	c.does("token", "create", "app", "--role", "client").lacks("CLOUDFLARE")
	c.does("token", "create", "--role", "node").lacks("CLOUDFLARE")
	c.does("token", "list", "--json").lacks("api_base_url")
}

// Wrangler shows only the status for `kv key get`, and Wrangler 3 also for `r2 object`.
func TestWranglerIsToldOurCommands(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		c := startAPI(t, saveLedger(t, ledgerID), 1)
		c.does("deploy")
		w := c.openWrangler(t, major, c.createToken("ann", "--role", "admin"))
		for line, want := range map[string]string{
			"d1 export DB --remote --output dump.sql": "ringfence d1 export DB",
			"kv key put a b --namespace-id 1234":      "ringfence kv key",
			"queues pause-delivery jobs":              "ringfence queues",
			"workflows instances list job":            "ringfence runs",
		} {
			args := strings.Fields(line)
			if major == "4" && args[0] == "kv" {
				args = append(args, "--remote")
			}
			w.refuses(args...).says(strings.ReplaceAll(want, " ", `\s+`))
		}
		if major == "4" {
			w.refuses("r2", "object", "get", "files/a", "--remote").says(`ringfence\s+r2\s+object`)
		}
	})
}
