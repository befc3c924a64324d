//go:build slow

package workers_test

import (
	"encoding/binary"
	"os"
	"regexp"
	"testing"
	"unicode/utf16"

	"github.com/ringfence/ringfence/cmd/internal/pagetest"
	"github.com/ringfence/ringfence/node/slowtest"
)

// saveD1Example saves the project of d1.md, with further settings for its database.
func saveD1Example(t *testing.T, settings string) (project string) {
	page, err := os.ReadFile("d1.md")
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
