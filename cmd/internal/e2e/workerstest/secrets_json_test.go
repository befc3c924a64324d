//go:build slow

package workerstest

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestParsedSecretIsHidden(t *testing.T) { testParsedSecret(t, "quickjs") }

func TestParsedSecretIsHiddenOnV8(t *testing.T) {
	slowtest.Step(t, "v8")
	findNodeJS(t)
	testParsedSecret(t, "v8")
}

func testParsedSecret(t *testing.T, engine string) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{"wrangler.json": `{"name": "shop", "main": "w.js"}`,
		"w.js": `export default { fetch(request, env) {
			const account = JSON.parse(env.ACCOUNT)
			console.log(account)
			console.log([{ account }], new Map(Object.entries(account)), account.private_key)
			console.log("%j", account, JSON.stringify(account, null, 2))
			console.log("ordinary:", account.type, account.verify, account.token_uri)
			throw new Error("cannot sign with " + account.private_key, { cause: account })
		} }`})
	key := `-----BEGIN PRIVATE KEY-----\n` + strings.Repeat(strings.Repeat("hush+/A1", 8)+`\n`, 25) +
		`hush==\n-----END PRIVATE KEY-----\n`
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy", "--engine", engine)
	c.run(0, `{"type": "service_account", "verify": "true", "password": "hush-7", "private_key": "`+
		key+`", "token_uri": "https://oauth2.example.com/token"}`, "secret", "put", "ACCOUNT")

	visitHost(t, c.All[0], "", "/")
	c.awaitOutput(true, "cannot sign", "tail", "--since", "1d", "--no-follow")
	for _, format := range []string{"--json=false", "--json"} {
		c.pastErrors(format).lacks("hush").says(`private_key: '\[secret ACCOUNT\]`,
			"ordinary: service_account true https://oauth2.example.com/token")
	}
}
