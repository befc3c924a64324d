//go:build slow

package workerstest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// awaitAnswer waits until the first node has noticed an imported deployment.
func (c *cluster) awaitAnswer(path, want string) {
	c.t.Helper()
	(&process{t: c.t}).until(path+" "+want, func() bool {
		_, got, _ := fetch(c.All[0], "", path)
		return got == want
	})
}

func TestExportHasSecretsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{"index.js": `export default { fetch(request, env) {
		try { return new Response("is " + env[new URL(request.url).pathname.slice(1)]) }
		catch (e) { return new Response(e.message.split(":")[0]) } } }`,
		"wrangler.json": `{"name": "shop", "main": "index.js", "compatibility_date": "2026-06-01",
		"vars": {"OPEN": "open"}, "secrets": {"required": ["A", "B"]}}`})
	from := startCluster(t, dir, 1, false, "slow")
	for _, name := range []string{"A", "B", "C"} {
		from.run(0, "hush-"+name, "secret", "put", name)
	}
	from.does("deploy")
	from.does("export", "--out", "bare.jsonl").says("pass --secrets")
	from.does("export", "--secrets", "--out", "full.jsonl")
	bare, err := os.ReadFile(filepath.Join(dir, "bare.jsonl"))
	check(t, err)
	if strings.Contains(string(bare), "hush-") {
		t.Fatalf("a plain export has a secret: %s", bare)
	}

	for _, flag := range []string{"--json", "--replace"} {
		if out := from.does("import", "bare.jsonl", flag).out; strings.Contains(out, "secret") {
			t.Errorf("a cluster misses the secrets that it has: %s", out)
		}
	}
	from.answers("", "/A", "is hush-A")

	to := startCluster(t, dir, 1, false, "slow")
	for range 2 {
		to.does("import", "bare.jsonl").says("secret put A --name shop", "secret put C --name shop")
	}
	to.awaitAnswer("/OPEN", "is open")
	to.answers("", "/A", "cannot read the secret A")
	to.run(0, "new", "secret", "put", "A", "--name", "shop")
	to.answers("", "/A", "is new")
	to.answers("", "/B", "cannot read the secret B")
	to.does("secret", "delete", "C")
	to.answers("", "/C", "is undefined")
	to.refuses("deploy").says("requires the secret B")

	full := startCluster(t, dir, 1, false, "slow")
	full.does("import", "full.jsonl")
	full.awaitAnswer("/B", "is hush-B")
}
