//go:build slow

package workerstest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

const ledgerID = "0b7e8f1c-52a4-4d0e-9c3b-6a1f2e3d4c5b"

// saveLedger writes a Worker that counts its entries. An empty id is left out.
func saveLedger(t *testing.T, id string) (dir string) {
	dir = t.TempDir()
	if id != "" {
		id = fmt.Sprintf(`, "database_id": %q`, id)
	}
	save(t, dir, files{"wrangler.json": `{"name": "ledger", "main": "w.js",
		"compatibility_date": "2025-06-01",
		"d1_databases": [{"binding": "DB", "database_name": "books"` + id + `}]}`,
		"w.js": `export default { fetch: async (_, env) =>
			Response.json(await env.DB.prepare("SELECT count(*) n FROM entries").first("n")) }`,
		"migrations/0001_a.sql": `CREATE TABLE books (id INTEGER PRIMARY KEY);
			CREATE TABLE entries (book REFERENCES books ON DELETE CASCADE);
			INSERT INTO books VALUES (1); INSERT INTO entries VALUES (1); -- the first`})
	return dir
}

// askAPI sends a request to the first node. A path without a slash in front is the account's.
func (c *cluster) askAPI(token, method, path, body string, header ...string) (int, string) {
	c.t.Helper()
	if !strings.HasPrefix(path, "/") {
		path = "/accounts/0/" + path
	}
	q, err := http.NewRequest(method, c.findAPI(0)+path, strings.NewReader(body))
	check(c.t, err)
	q.Header.Set("Authorization", "Bearer "+token)
	for i := 0; i < len(header); i += 2 {
		q.Header.Set(header[i], header[i+1])
	}
	r, err := (&http.Client{Timeout: patience}).Do(q)
	check(c.t, err)
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	check(c.t, err)
	return r.StatusCode, string(b)
}

func TestWranglerTakesTurnsOnADatabase(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		c := startAPI(t, saveLedger(t, ledgerID), 1)
		w := c.openWrangler(t, major,
			c.createToken("ci", "--role", "deployer", "--worker", "ledger"))
		w.does("d1", "migrations", "apply", "DB", "--remote").says("0001_a.sql")
		c.does("deploy")
		c.answers("", "/", "1")

		save(t, c.project, files{"migrations/0002_b.sql": "INSERT INTO entries VALUES (1);"})
		c.does("d1", "migrations", "apply", "DB").says("0002_b").lacks("0001_a")
		// Drizzle turns foreign keys off only for the first table that it rebuilds.
		save(t, c.project, files{"migrations/0003_c.sql": "PRAGMA foreign_keys=OFF;\n" +
			"PRAGMA foreign_keys=ON;\nCREATE TABLE `__new_books` (id INTEGER PRIMARY KEY, a);\n" +
			"INSERT INTO `__new_books` (id) SELECT id FROM books;\nDROP TABLE `books`;\n" +
			"ALTER TABLE `__new_books` RENAME TO `books`;",
			"migrations/0004_d.sql": "CREATE TABLE half (a); DELETE FROM entries; " +
				"DROP TABLE none;"})
		w.refuses("d1", "migrations", "apply", "DB", "--remote").says("no such table: none")
		c.answers("", "/", "2")
		w.does("d1", "migrations", "list", "DB", "--remote").says("0004_d").lacks("000[123]_")
		c.does("d1", "migrations", "list", "DB").says("0004_d").lacks("000[123]_")

		r := w.does("d1", "execute", "books", "--remote", "--json", "--command",
			"INSERT INTO entries VALUES (1); "+
				"SELECT count(*) n FROM sqlite_schema WHERE name = 'half'")
		var results []struct {
			Results []struct{ N int }
			Meta    struct{ Changes int }
		}
		check(t, json.Unmarshal([]byte(r.out), &results))
		if got := fmt.Sprint(results); got != "[{[] {1}} {[{0}] {0}}]" {
			t.Errorf("got %s", got)
		}
		c.answers("", "/", "3")
	})
}

func TestWranglerNeverGuessesTheDatabaseOfAPlaceholder(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		c := startAPI(t, saveLedger(t, "<your id>"), 1)
		c.does("d1", "migrations", "apply", "DB")
		w := c.openWrangler(t, major, c.createToken("ann", "--role", "admin"))
		insert := []string{"d1", "execute", "DB", "--remote", "--command",
			"INSERT INTO entries VALUES (1)"}
		w.refuses(insert...).says(`ringfence\s+d1\s+execute`, `wrangler\s+d1\s+list`)
		w.refuses("deploy").says(`may\s+mean\s+the\s+database\s+books`)
		c.does("objects", "RingfenceD1").says("books").lacks("your")

		w.project = saveLedger(t, findID(t, w.does("d1", "list", "--json").out))
		w.does(insert...)
		w.does("deploy")
		c.answers("", "/", "2")

		w.project = c.project // now the Worker has a database to keep
		w.does("deploy")
		c.does("deploy").says("RingfenceD1/books")
		c.answers("", "/", "2")
	})
}

func TestAPIRunsSQL(t *testing.T) {
	c := startAPI(t, saveLedger(t, ledgerID), 1)
	token := c.createToken("ann", "--role", "admin")
	for _, step := range []struct {
		body   string
		status int
		want   string
	}{
		{`{"sql": "CREATE TABLE t (z UNIQUE, a); SELECT ';' x"}`, 200, `"results":[{"x":";"}]`},
		{`{"sql": "INSERT INTO t VALUES (?, ?)", "params": ["a'", [0, 255]]}`, 200,
			`"changed_db":true,"changes":1,`},
		{`{"sql": "SELECT * FROM t"}`, 200, `[{"z":"a'","a":[0,255]}]`},
		{`{"sql": "SELECT ? a, ? b, ? c", "params": [true, null, 1.5]}`, 200,
			`[{"a":1,"b":null,"c":1.5}]`},
		{`{"sql": "SELECT ?", "params": [{}]}`, 400, "parameter 1 is not"},
		{`{"sql": "SELECT ?", "params": [[256]]}`, 400, "parameter 1 is not"},
		{`{"sql": "SELECT ?", "params": [1, 2]}`, 400, `"code":7500`},
		{`{"sql": "DELETE FROM t; SELECT nothing"}`, 400, `"code":7500`},
		{`{"batch": [{"sql": "INSERT INTO t (z) VALUES (?)", "params": [2]},
			{"sql": "INSERT INTO t (z) VALUES (?)", "params": ["a'"]}]}`, 400, "UNIQUE"},
		{`{"batch": [{"sql": "SELECT count(*) n FROM t"}]}`, 200, `[{"n":1}]`},
		{`{"sql": "SELECT 1", "batch": [{"sql": "SELECT 2"}]}`, 400, "both"},
		{`{}`, 400, "No SQL"},
	} {
		status, got := c.askAPI(token, "POST", "d1/database/"+strings.ToUpper(ledgerID)+"/query",
			step.body)
		if status != step.status || !strings.Contains(got, step.want) {
			t.Errorf("%s: got %d %s, want %d and %s", step.body, status, got, step.status,
				step.want)
		}
	}
	c.does("d1", "execute", "DB", "--command", "SELECT z FROM t").says("a'")
}
