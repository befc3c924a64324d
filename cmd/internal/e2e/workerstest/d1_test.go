//go:build slow

package workerstest

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"unicode/utf16"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// saveD1Example saves the project of d1.md, with further settings for its database.
func saveD1Example(t *testing.T, settings string) (project string) {
	page, err := os.ReadFile(manual + "d1.md")
	check(t, err)
	blocks := regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(
		pagetest.FindPart(t, string(page), "example"), 3)
	project = t.TempDir()
	save(t, project, files{"migrations/0001_users.sql": blocks[1][1], "index.js": blocks[2][1],
		"wrangler.toml": "name = 'shop'\nmain = 'index.js'\ncompatibility_date = '2026-06-01'\n" +
			blocks[0][1] + settings})
	return project
}

func TestD1Commands(t *testing.T) {
	slowtest.Only(t)
	project := saveD1Example(t, "migrations_pattern = './migrations/**/*.sql'")
	wide, err := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(
		"\ufeff-- by PowerShell\r\nINSERT INTO users (name) VALUES ('Zoë');\r\nSELECT * FROM users")))
	check(t, err)
	save(t, project, files{"seed.sql": string(wide), "migrations/._0001_users.sql": "\x00",
		"migrations/0002_age/up.sql": "ALTER TABLE users ADD age;\nUPDATE user SET age = 36;"})
	c := startCluster(t, project, 1, true, "slow")
	c.does("deploy").says("0001_users.sql, 0002_age/up.sql.*d1 migrations apply DB")
	c.refuses("d1", "migrations", "apply", "DB").says("Applied: 0001_users.sql",
		"cannot apply 0002_age/up.sql: line 2: no such table: user.*nothing was changed")
	c.answers("", "/", `{"id":1,"name":"Ada"}`)
	c.does("d1", "migrations", "list", "shop").says("^Pending: 0002_age/up.sql\n$")
	save(t, project, files{"migrations/0002_age/up.sql": "ALTER TABLE users ADD age DEFAULT 36"})
	c.does("d1", "migrations", "apply", "DB", "--json").says(`"applied": \[\s*"0002_age/up.sql"`)
	c.does("d1", "migrations", "apply", "DB").says("No migrations to apply")
	c.answers("", "/", `{"id":1,"name":"Ada","age":36}`)
	c.does("d1", "execute", "DB", "--file", "seed.sql").says(`2 +Zoë +36`, "Ran 2 statements")
	c.does("d1", "execute", "DB", "--json", "--command", "SELECT 'z' z, x'01ff' a").
		says(`"results": \[\s*{\s*"z": "z",\s*"a": \[\s*1,\s*255\s*\]`)
	c.does("export", "RingfenceD1/shop", "--db", "shop.db")
	c.refuses("d1", "execute", "DB", "--file", "shop.db").says("import --db")
}

func TestD1ExportComesBack(t *testing.T) {
	slowtest.Only(t)
	project := saveD1Example(t, "[[env.copy.d1_databases]]\nbinding = 'DB'\ndatabase_name = 'copy'")
	alone := &cluster{t: t, project: project}
	alone.does("d1", "migrations", "create", "DB", "-e", "copy", "add age").says("0002_add_age.sql")
	alone.run(2, "", "d1", "time-travel", "restore", "DB", "--bookmark=1").says("rewind RingfenceD1")
	c := startCluster(t, project, 1, true, "slow")
	c.does("d1", "export", "DB", "--output", "shop.sql").says("0 tables")
	c.does("d1", "migrations", "apply", "DB")
	c.does("d1", "export", "DB", "-y", "--output", "shop.sql", "--json").says(`"rows": 3`)
	c.refuses("d1", "export", "DB", "--table", "user", "--output", "shop.sql").
		says(`no table "user".*shop.sql was not written`)
	c.does("d1", "export", "DB", "--output", "-", "--no-schema", "--table", "users",
		"d1_migrations").says("0002_add_age.sql", `VALUES\(1,'Ada'\);`, "COMMIT;\n$")
	if left, _ := filepath.Glob(filepath.Join(project, ".shop.sql*")); left != nil {
		t.Errorf("the export has left %v", left)
	}
	c.does("d1", "execute", "DB", "-e", "copy", "--file", "shop.sql").says("RingfenceD1/copy")
	c.does("d1", "migrations", "list", "DB", "-e", "copy").says("No migrations")
}

func TestD1ExportHasOneStateWhileAWorkerWrites(t *testing.T) {
	slowtest.Only(t)
	project := saveD1Example(t, "")
	save(t, project, files{"index.js": `export default { async fetch(_, { DB }) {
		await DB.exec("UPDATE first SET n = n + 1; UPDATE last SET n = n + 1")
		return new Response("ok") } }`,
		"seed.sql": `CREATE TABLE first AS SELECT 0 n; CREATE TABLE filler AS WITH RECURSIVE i(i) AS
			(SELECT 1 UNION ALL SELECT i + 1 FROM i LIMIT 20) SELECT zeroblob(1e6) FROM i;
			CREATE TABLE last AS SELECT 0 n`})
	c := startCluster(t, project, 1, true, "slow")
	c.does("d1", "execute", "DB", "--file", "seed.sql")
	c.does("deploy")
	c.answers("", "/", "ok")
	export := program(t, project, append([]string{"d1", "export", "DB", "--table", "first", "last",
		"--output", "shop.sql"}, c.flags...)...)
	ended := make(chan error, 1)
	go func() { ended <- export.Run() }()
	for len(ended) == 0 {
		c.answers("", "/", "ok")
	}
	check(t, <-ended)
	text, err := os.ReadFile(filepath.Join(project, "shop.sql"))
	check(t, err)
	n := regexp.MustCompile(`VALUES\(\d+`).FindAllString(string(text), -1)
	if len(n) != 2 || n[0] != n[1] {
		t.Errorf("got %s", text)
	}
}
