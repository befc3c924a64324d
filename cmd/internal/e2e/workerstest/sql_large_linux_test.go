//go:build slow

package workerstest

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var largeRows = flag.Int("sql.rows", 200_000, "rows of the table in the tests of large statements")

const largeWorker = `import { DurableObject } from "cloudflare:workers"
export class Store extends DurableObject {
  run(query) { return this.ctx.storage.sql.exec(query).raw().toArray() }
}
export default {
  async fetch(request, env) {
    const url = new URL(request.url), query = url.searchParams.get("q")
    return Response.json(await (url.pathname === "/d1" ? env.DB.prepare(query).raw()
      : env.STORE.getByName("a").run(query)))
  },
}`

// Each of largeStatements has a query for its effect, and the answers before and after it, in
// thousandths of the rows.
var largeStatements = []struct{ text, query, before, after string }{
	{"UPDATE sessions SET expires = expires + 10", "SELECT sum(expires >= 10)", "0", "1000"},
	{"CREATE INDEX by_data ON sessions (substr(data, 1, 80))",
		"SELECT count(*) * (SELECT count(*) FROM sqlite_schema WHERE name = 'by_data')", "0", "1000"},
	{"DELETE FROM sessions WHERE expires % 2", "SELECT count(*)", "1000", "500"},
}

// largeTable is a table of sessions, of about 300 bytes each, in D1 or in an object.
type largeTable struct {
	*cluster
	path string
}

func fillLargeTable(t *testing.T, path string) largeTable {
	project := t.TempDir()
	save(t, project, files{"index.js": largeWorker, "wrangler.json": `{"name": "large",
		"main": "index.js", "compatibility_date": "2026-06-01",
		"d1_databases": [{"binding": "DB", "database_name": "db"}],
		"durable_objects": {"bindings": [{"name": "STORE", "class_name": "Store"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Store"]}]}`})
	table := largeTable{startCluster(t, project, 1, false, "slow", func(o *local.Options) {
		o.Flags = append(o.Flags, "--shards", "1")
	}), path}
	table.does("deploy")
	table.must("CREATE TABLE sessions (id TEXT PRIMARY KEY, expires INT, data TEXT)")
	for first := 1; first <= *largeRows; first += 20_000 {
		table.must(fmt.Sprintf("INSERT INTO sessions SELECT format('%%032d', value), value %% 10, "+
			"hex(randomblob(100)) FROM generate_series(%d, %d)", first, min(first+19_999, *largeRows)))
	}
	return table
}

func (l largeTable) ask(query string) (string, error) {
	r, err := http.Post("http://"+l.All[0].Web+l.path+"?q="+url.QueryEscape(query), "", nil)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err == nil && r.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: status %d: %s", query, r.StatusCode, body)
	}
	return string(body), err
}

func (l largeTable) must(query string) string {
	l.t.Helper()
	answer, err := l.ask(query)
	check(l.t, err)
	return answer
}

// measureEffect returns the result of a query of largeStatements.
func (l largeTable) measureEffect(query string) string {
	l.t.Helper()
	answer := l.must(fmt.Sprintf("%s * 1000 / %d FROM sessions", query, *largeRows))
	return answer[len("[[") : len(answer)-len("]]")]
}

// readCounter returns a number from a file of the node's process in /proc.
func (l largeTable) readCounter(file, name string) int {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", l.All[0].PID(), file))
	check(l.t, err)
	n, err := strconv.Atoi(string(regexp.MustCompile(name + `:\s*(\d+)`).FindSubmatch(text)[1]))
	check(l.t, err)
	return n
}

func TestLargeStatementsSucceedFromAWorker(t *testing.T) {
	slowtest.Only(t)
	for _, path := range slowtest.Pick([]string{"/object"}, []string{"/d1", "/object"}) {
		t.Run(path[1:], func(t *testing.T) {
			table := fillLargeTable(t, path)
			t.Logf("%d rows; the peak of memory is %d MiB", *largeRows,
				table.readCounter("status", "VmHWM")>>10)
			for _, s := range largeStatements {
				began := time.Now()
				table.must(s.text)
				t.Logf("%s: %v; the peak is %d MiB", s.text, time.Since(began).Round(time.Millisecond),
					table.readCounter("status", "VmHWM")>>10)
				if got := table.measureEffect(s.query); got != s.after {
					t.Errorf("%s has given %s, want %s", s.text, got, s.after)
				}
			}
		})
	}
}

// killDuring runs a statement, and kills the node once that has written some bytes or has answered.
// It returns the statement's error when the node serves again.
func (l largeTable) killDuring(statement string, bytes int) error {
	start, answered := l.readCounter("io", "wchar"), make(chan error, 1)
	go func() {
		_, err := l.ask(statement)
		answered <- err
	}()
	cmdtest.EventuallyWithin(l.t, 10*time.Minute, "the statement writes", func() bool {
		return len(answered) > 0 || l.readCounter("io", "wchar")-start > bytes
	})
	l.All[0].Kill()
	err := <-answered
	check(l.t, l.Start(l.All[0]))
	l.serving()
	return err
}

// The kills aim at the draft, the stage and the fold. Each statement has a node of its own, because
// a method that runs at four crashes is quarantined.
func TestLargeStatementsAreWholeUnderKills(t *testing.T) {
	slowtest.Only(t)
	for _, s := range slowtest.Pick(largeStatements[:1], largeStatements) {
		t.Run(s.text[:6], func(t *testing.T) {
			table := fillLargeTable(t, "/d1")
			var seen []string
			for _, perRow := range []int{5, 400, 1 << 20} {
				err := table.killDuring(s.text, perRow**largeRows)
				got := table.measureEffect(s.query)
				seen = append(seen, got)
				if got == s.after {
					break
				}
				if got != s.before || err == nil {
					t.Fatalf("it has ended with %v, and left %s", err, got)
				}
			}
			t.Log(seen)
			if seen[0] != s.before || seen[len(seen)-1] != s.after {
				t.Errorf("want first %s, and at last %s", s.before, s.after)
			}
			if got := table.must("PRAGMA quick_check"); got != `[["ok"]]` {
				t.Errorf("the database is damaged: %s", got)
			}
		})
	}
}
