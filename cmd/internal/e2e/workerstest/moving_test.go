//go:build slow

package workerstest

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"
)

// wikiDump is what `wrangler d1 export` writes for testdata/wiki.
const wikiDump = `PRAGMA defer_foreign_keys=TRUE;
CREATE TABLE users (name TEXT);
INSERT INTO "users" ("name") VALUES('Zoë');
`

// readBlocks returns the blocks of code in a page, by their language.
func readBlocks(t *testing.T, page string) map[string][]string {
	text, err := os.ReadFile(page)
	check(t, err)
	blocks := map[string][]string{}
	fenced := regexp.MustCompile("(?s)```(\\w+)\n(.*?)```")
	for _, m := range fenced.FindAllStringSubmatch(string(text), -1) {
		blocks[m[1]] = append(blocks[m[1]], m[2])
	}
	return blocks
}

// readMovingBlocks returns the blocks of moving.md, followed by the dump.js of `move init`.
func readMovingBlocks(t *testing.T) map[string][]string {
	blocks := readBlocks(t, manual+"moving.md")
	blocks["js"] = append(blocks["js"], oldhome.Script)
	return blocks
}

func TestMovingPageHasWhatInitWrites(t *testing.T) {
	want := []string{oldhome.ImportLine + "\n", oldhome.ClassLines + "\n", oldhome.RouteLine + "\n"}
	if got := readBlocks(t, manual+"moving.md")["js"]; !slices.Equal(got, want) {
		t.Errorf("moving.md shows the lines %q; move init prints %q", got, want)
	}
}

func TestMovingFromCloudflare(t *testing.T) {
	t.Parallel()
	moveWiki(t, readMovingBlocks(t), startOnDev)
}

func TestMovingFromWorkerd(t *testing.T) {
	needWorkerd(t)
	t.Parallel()
	moveWiki(t, readMovingBlocks(t), startOnWorkerd)
}

// moveWiki follows a page's blocks, and returns the old IDs of the wiki's objects.
func moveWiki(t *testing.T, blocks map[string][]string,
	startOld startOldHome) (_ *cluster, old *process, ids []string) {
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS("testdata/wiki")))
	code, err := os.ReadFile(filepath.Join(dir, "index.js"))
	check(t, err)
	for _, addition := range blocks["js"][:3] {
		code = bytes.Replace(code, []byte("// gap\n"), []byte(addition), 1)
	}
	save(t, dir, files{"index.js": string(code), "dump.js": blocks["js"][3],
		".dev.vars": "DUMP_TOKEN=sesame", "recorded.sql": wikiDump})
	old = &process{t: t, url: startOld(t, dir)}
	if ids = strings.Split(old.get("/fill"), "\n"); len(ids) != 3 {
		t.Fatal(ids)
	}
	old.answers("/dump?kv=SETTINGS", "Forbidden")
	save(t, dir, files{"names.txt": "\ufeffhome page\r\n#1", "ids.txt": strings.Join(ids, "\n")})

	c := startCluster(t, dir, 3, true, "slow")
	exe, err := os.Executable()
	check(t, err)
	script := exec.Command("sh", "-ec", fmt.Sprintf("npx() { cp recorded.sql db.sql; }\n"+
		"ringfence() { %q \"$@\"; }\n%s", exe, strings.Join(blocks["sh"], "")))
	script.Dir = dir
	script.Env = append(os.Environ(), cmdtest.ProgramEnv+"=1", "OLD="+old.url, "DUMP_TOKEN=sesame",
		"no_proxy=*", "CLOUDFLARE_API_TOKEN=", "RINGFENCE_TLS="+c.flags[1],
		"RINGFENCE_SERVER="+c.flags[3])
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	for _, path := range []string{"/id/" + ids[0], "/id/" + strings.ToUpper(ids[2]),
		"/name/home%20page", "/name/%231", "/stores"} {
		want := old.get(path)
		if !strings.HasPrefix(want, "[") {
			t.Fatalf("%s before the move: %s", path, want)
		}
		c.answers("", path, want)
	}
	for i, title := range []string{"Home", "One", "Draft"} {
		c.answers("", "/socket/"+ids[i], title)
		c.answers("", "/order/"+ids[i], "0123456789")
		c.answers("", "/relay/"+ids[i], title)
		c.answers("", "/upload/"+ids[i], title+" 200000")
		c.does("call", "Page/#"+ids[i], "read", `"title"`).says(title)
	}
	for _, route := range []string{"/id/", "/socket/", "/relay/", "/upload/"} {
		c.answers("", route+strings.Repeat("ab", 32),
			"TypeError: Durable Object ID is not valid for this namespace.")
	}
	return c, old, ids
}

func TestFilesOfTheEarlierScriptsImport(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Fatalf("the scripts need curl: %v", err)
	}
	c, old, ids := moveWiki(t, readBlocks(t, "testdata/wiki/scripts-0.4.0.txt"), startOnDev)
	dir := c.project
	c.does("import", "objects.jsonl").says("5 objects stored", "1 object with data and no name")

	// A bad dump stores nothing, even from a pipe.
	c.run(1, `{"object":"Page/new","sql":"CREATE TABLE t (a)"}
		{"object":"Page/bad","sql":"CREATE"}`, "import", "-").says("line 2", "0 objects stored")

	// A database returns to its object, which keeps its keys, its alarm and its old ID.
	draft := "Page/#" + ids[2]
	c.does("export", "--db", "page.db", draft)
	c.does("export", "--db", "d1.db", "RingfenceD1/wiki")
	c.refuses("import", "page.db").says("import --db")
	c.refuses("import", "--db", "d1.db", draft).says("--replace")
	c.does("import", "--db", "d1.db", draft, "--replace")
	c.does("sql", draft, "SELECT * FROM users").says("Zoë")
	c.does("import", "--db", "page.db", draft, "--replace")
	c.answers("", "/id/"+ids[2], old.get("/id/"+ids[2]))
	c.does("import", "--db", "page.db", "RingfenceD1/wiki", "--replace")
	c.does("d1", "execute", "DB", "--command",
		"INSERT INTO edits (body) VALUES ('x') RETURNING 'id' || id").says("id3")

	// An old ID outlives deleteAll, also in another cluster that imports an export.
	c.answers("", "/clear/"+ids[2], ids[2]+" 0")
	c.does("export", "--out", "all.jsonl")
	next := startCluster(t, dir, 1, false, "slow")
	next.does("import", "all.jsonl")
	next.does("deploy")
	next.answers("", "/clear/"+ids[2], ids[2]+" 0")
	next.answers("", "/relay/"+ids[0], "Home")
}
