//go:build slow

package workers_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/transport/freeport"
)

var movingWrangler = flag.String("moving.wrangler", "",
	"move from this wrangler `program` instead of from ringfence dev")

// wikiDump is what `wrangler d1 export` writes for testdata/wiki.
const wikiDump = `PRAGMA defer_foreign_keys=TRUE;
CREATE TABLE users (name TEXT);
INSERT INTO "users" ("name") VALUES('Zoë');
`

// startOldHome runs the project in Cloudflare's place. npx is the body of that shell function.
func startOldHome(t *testing.T, dir string) (old *process, npx string) {
	if *movingWrangler == "" {
		save(t, dir, files{"recorded.sql": wikiDump})
		return startDev(t, dir), "cp recorded.sql db.sql"
	}
	port, err := freeport.Run(1)
	check(t, err)
	c := exec.Command(*movingWrangler, "dev", "--local", "--port", fmt.Sprint(port))
	c.Dir, c.SysProcAttr = dir, &syscall.SysProcAttr{Setpgid: true}
	old = &process{Process: cmdtest.Start(t, c, nil), t: t, url: fmt.Sprint("http://127.0.0.1:",
		port)}
	t.Cleanup(func() {
		check(t, syscall.Kill(-c.Process.Pid, syscall.SIGKILL))
		t.Log(old.output())
	})
	old.wait("Ready on")
	return old, fmt.Sprintf(`shift; %q $(echo "$@" | sed s/--remote/--local/)`, *movingWrangler)
}

// TestMovingFromCloudflare follows moving.md.
func TestMovingFromCloudflare(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Fatalf("the page's commands need curl: %v", err)
	}
	read := func(path ...string) string {
		b, err := os.ReadFile(filepath.Join(path...))
		check(t, err)
		return string(b)
	}
	blocks, fenced := map[string][]string{}, regexp.MustCompile("(?s)```(\\w+)\n(.*?)```")
	for _, m := range fenced.FindAllStringSubmatch(read("moving.md"), -1) {
		blocks[m[1]] = append(blocks[m[1]], m[2])
	}
	dir, code := t.TempDir(), read("testdata/wiki/index.js")
	for _, addition := range blocks["js"][:3] {
		code = strings.Replace(code, "// gap\n", addition, 1)
	}
	save(t, dir, files{"index.js": code, "dump.js": blocks["js"][3],
		"wrangler.json": read("testdata/wiki/wrangler.json"), ".dev.vars": "DUMP_TOKEN=sesame"})
	old, npx := startOldHome(t, dir)
	ids := strings.Split(old.get("/fill"), "\n")
	if len(ids) != 3 {
		t.Fatal(ids)
	}
	old.answers("/dump?kv=SETTINGS", "Forbidden")
	save(t, dir, files{"names.txt": "\ufeffhome page\r\n#1", "ids.txt": strings.Join(ids, "\n")})

	c := startCluster(t, dir, 3, true, "slow")
	exe, err := os.Executable()
	check(t, err)
	script := exec.Command("sh", "-c",
		fmt.Sprintf("npx() { %s; }\nringfence() { %q \"$@\" %s; }\n%s", npx, exe,
			strings.Join(c.flags, " "), strings.Join(blocks["sh"], "")))
	script.Dir, script.Env = dir, append(os.Environ(), cmdtest.ProgramEnv+"=1", "OLD="+old.url,
		"DUMP_TOKEN=sesame", "no_proxy=*")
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
	c.does("import", "objects.jsonl").says("5 objects stored")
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
