//go:build slow

package workerstest

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
)

func TestDeployAsksBeforeOverwritingTheConsolesEdits(t *testing.T) {
	t.Parallel()
	code := func(word string) files {
		return files{"w.js": `export default { fetch: () => new Response("` + word + `") }`}
	}
	dir := t.TempDir()
	save(t, dir, code("project"))
	save(t, dir, files{"wrangler.json": `{"name": "shop", "main": "w.js",
		"compatibility_date": "2026-06-01"}`})
	c := startCluster(t, dir, 1, false, "slow")
	deployAndEdit := func(word string, flags ...string) {
		t.Helper()
		v := c.does(append([]string{"deploy", "--json"}, flags...)...).deployed().Version
		c.postToEditor("worker-deploy", map[string]any{"worker": "shop", "version": v,
			"over": map[string]any{"stable": v}, "changes": code(word)}, `"version"`)
	}

	deployAndEdit("one")
	c.run(2, "", "deploy").says("edits of w.js", "git apply", "pass --yes")
	c.answers("", "/", "one")

	save(t, dir, code("one")) // as the patch does
	deployAndEdit("two")
	save(t, dir, files{"w.js": code("two")["w.js"] + "\n// more"})
	c.run(2, "", "deploy").says("pass --yes if your files have those edits")
	save(t, dir, code("one"))
	c.does("deploy", "--yes")
	c.answers("", "/", "one")
}

func TestDevSavesTheConsolesEditsBeforeAReload(t *testing.T) {
	t.Parallel()
	code := func(word string) files {
		return files{"w.js": `export default { fetch: () => new Response("` + word + `") }` + "\n"}
	}
	dir := t.TempDir()
	save(t, dir, code("first"))
	save(t, dir, files{"wrangler.json": `{"name": "shop", "main": "w.js",
		"compatibility_date": "2026-06-01"}`})
	p := startDev(t, dir)
	p.find("Deployed shop")
	save(t, dir, code("second"))
	p.comesTo("/", "second")
	if strings.Contains(p.output(), "edits") {
		t.Fatalf("nothing was edited, but dev says:\n%s", p.output())
	}

	console := p.find(`Console: (\S+)/ui/\n`)
	var list struct {
		Workers []struct{ Split struct{ Stable string } }
	}
	check(t, json.Unmarshal(postToAdmin(t, console, "worker-list", struct{}{}), &list))
	v := list.Workers[0].Split.Stable
	postToAdmin(t, console, "worker-deploy", map[string]any{"worker": "shop", "version": v,
		"over": map[string]any{"stable": v}, "changes": code("edited")})
	p.comesTo("/", "edited")

	save(t, dir, code("third"))
	p.comesTo("/", "third")
	patch, err := os.ReadFile(p.find(`edits of w.js.* git apply (.+)\n`))
	check(t, err)
	want := "-" + code("second")["w.js"] + "+" + code("edited")["w.js"]
	if !strings.HasSuffix(string(patch), want) {
		t.Errorf("got the patch\n%s\nwant it to end with\n%s", patch, want)
	}
}
