//go:build slow

package workerstest

import (
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
)

// fillEach gives the old home an item of each kind.
func (m *move) fillEach() {
	m.create("BOX", "a", "put", "v", "1")
	m.old.do("sql", "DB", "CREATE TABLE t (v)")
	m.old.do("sql", "DB", "INSERT INTO t VALUES ('1')")
	m.old.do("putKey", "k", "1")
	m.old.do("putFile", "f", "1")
}

// changeEach changes one byte of each item of fillEach.
func (h home) changeEach(to string) {
	h.do("name", "BOX", "a", "put", "v", to)
	h.do("sql", "DB", "UPDATE t SET v = '"+to+"'")
	h.do("putKey", "k", to)
	h.do("putFile", "f", to)
}

func (h home) expectEach(want string) {
	h.t.Helper()
	h.answers(want, "name", "BOX", "a", "get", "v")
	h.answers(`[["`+want+`"]]`, "sql", "DB", "SELECT v FROM t")
	h.answers(want, "getKey", "k")
	h.answers(want, "getFile", "f")
}

var eachItem = []string{"Box/a: ", "DB: ", "KV/k: ", "FILES/f: ", "4 items"}

func TestUploadOverwritesOnlyWhatItHasWritten(t *testing.T) {
	t.Parallel()
	m := startMove(t, startOnDev, 1)
	m.fillEach()
	m.old.do("putKey", "gone", "x")
	m.old.do("putFile", "gone", "x")
	m.download(0)
	m.check(1).says("Box/a: the cluster lacks it")
	m.upload(0).says("Written: 6")
	m.upload(0).says("Written: 0")
	m.does("deploy")

	m.old.changeEach("2")
	m.old.do("deleteKey", "gone")
	m.old.do("deleteFile", "gone")
	m.download(0).says("Fetched: 0", "--again")
	m.check(1).says("Box/a: it differs in its keys", "DB: it differs in the table t",
		"KV/k: it differs in its value", "FILES/f: it differs in its content",
		"KV/gone: only the cluster", "FILES/gone: only the cluster")
	m.download(0, "--again").says("Fetched: 4 .*deleted: 2")
	m.upload(0).says("Written: 4.*deleted: 2")
	m.check(0)
	m.new.expectEach("2")

	m.new.changeEach("3")
	m.upload(0).says("changed 4 items")
	m.check(1, "data").says(eachItem...)
	m.old.changeEach("4")
	m.download(0, "--again")
	m.upload(1).says(eachItem...)
	m.new.expectEach("3")

	// Both remedies work, and what visitors have deleted stays deleted.
	m.new.do("deleteKey", "k")
	m.upload(1).says("3 items")
	m.upload(0, "--replace")
	m.new.expectEach("4")
	m.new.do("deleteKey", "k")
	m.new.do("name", "BOX", "a", "clear")
	m.upload(0).says("changed 2 items")
	m.new.answers("null", "getKey", "k")
	m.old.do("putKey", "k", "5")
	m.download(0, "--again")
	m.upload(1).says("KV/k: the cluster has deleted it")
	m.upload(1).says("KV/k: the cluster has deleted it")
	m.old.do("deleteKey", "k")
	m.download(0, "--again")
	m.upload(0)

	m.new.do("name", "BOX", "extra", "put", "v", "1")
	m.check(1).says("Box/extra: only the cluster")

	// An old home without any data empties no cluster.
	m.old.do("name", "BOX", "a", "clear")
	m.old.do("sql", "DB", "DROP TABLE t")
	m.old.do("deleteFile", "f")
	m.download(0, "--again")
	m.upload(1).says("the download is empty")
	m.new.answers("4", "getFile", "f")
}

func TestObjectsGetTheirNames(t *testing.T) {
	needWorkerd(t)
	t.Parallel()
	m := startMove(t, startOnWorkerd, 1)
	for _, binding := range []string{"BOX", "TIN"} {
		m.create(binding, "#kept", "put", "v", binding)
		m.old.do("name", binding, "#kept", "put", "w", "")
		m.old.try("name", binding, "#kept", "restart") // so that it forgets ctx.id.name
		m.old.answers("v,w", "id", binding, m.old.do("idOf", binding, "#kept"), "keys")
	}
	ids := map[string]string{}
	for _, name := range []string{"party", "listed", "late", "given", "used", "liar"} {
		ids[name] = m.createUnnamed(name, name)
	}
	m.old.do("id", "BOX", ids["party"], "put", "__ps_name", "party")
	m.old.do("id", "BOX", ids["liar"], "put", "__ps_name", "party")
	save(t, m.project, files{"names.txt": "listed\nLate\ngiven \n"})

	m.download(0)
	m.upload(0).says("4 objects with data and no name", `2 names with no data: "Late" and "given "`)
	m.check(0).says("4 objects with data and no name")
	m.does("deploy")
	m.new.answers("BOX", "name", "BOX", "#kept", "get", "v")
	m.new.answers("v,w", "name", "TIN", "#kept", "keys")
	m.new.answers("party", "name", "BOX", "party", "get", "v")
	m.new.answers("listed", "name", "BOX", "listed", "get", "v")

	// Visitors come, and then the names are found.
	m.new.do("id", "BOX", ids["late"], "put", "v", "changed")
	m.new.do("name", "BOX", "used", "put", "v", "new")
	save(t, m.project, files{"names.txt": "late\nused", "data/unnamed.txt": strings.Replace(
		m.read("data/unnamed.txt"), ids["given"], ids["given"]+" gvien", 1)})
	m.check(1).says("Box/late: the cluster has it as .*, without this name")
	m.download(0)
	m.upload(1).says("Box/used: it keeps its old place", "merge the two").lacks("delete Box")
	m.new.answers("new", "name", "BOX", "used", "get", "v")

	m.does("delete", "Box/used", "--yes")
	save(t, m.project, files{"data/unnamed.txt": strings.Replace(m.read("data/unnamed.txt"),
		"gvien", "given", 1)})
	m.upload(0).says("1 object with data and no name")
	m.upload(0).says("Written: 0")
	for name, want := range map[string]string{"late": "changed", "given": "given", "used": "used"} {
		m.new.answers(want, "name", "BOX", name, "get", "v")
		m.new.answers(want, "id", "BOX", ids[name], "get", "v")
	}
	m.new.answers("undefined", "name", "BOX", "gvien", "get", "v")

	// What the cluster cannot store is named, and the rest of its object arrives.
	long := strings.Repeat("n", 2000)
	m.create("BOX", "odd", "put", "", "x")
	m.old.do("name", "BOX", "odd", "put", "v", "rest")
	m.old.do("name", "BOX", "odd", "putHalves")
	m.old.do("name", "BOX", "odd", "put", "t:\uff21", "after")
	m.old.do("name", "BOX", "odd", "put", "t:\ufffd", "whole")
	m.createUnnamed(long, "long")
	save(t, m.project, files{"names.txt": long})
	m.download(0)
	m.upload(1).says("is left out", "surrogate pair", "1 item failed")
	m.new.answers("x", "name", "BOX", "odd", "get", "")
	m.new.answers("after", "name", "BOX", "odd", "get", "t:\uff21")
	m.new.answers("whole", "name", "BOX", "odd", "get", "t:\ufffd")
	m.new.answers("rest", "name", "BOX", "odd", "get", "v")
	m.new.answers("long", "name", "BOX", long, "get", "v")
}

func TestAnItemThatFailsStopsNoOther(t *testing.T) {
	t.Parallel()
	m := startMove(t, startOnDev, 1)
	m.fillEach()
	m.create("BOX", "bad", "put", "broken", "yes")
	m.old.do("putFile", "large", strings.Repeat("x", 40_000))
	save(t, m.project, files{"names.txt": "bad", "ids.txt": "nonsense"})
	m.download(1).says("Box/bad: Error: this box is broken", "nonsense: it is not an ID", "2 items")

	// One byte of the download is damaged too.
	check(t, filepath.WalkDir(filepath.Join(m.project, "data/move-bodies"),
		func(path string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			return os.WriteFile(path, []byte(strings.Repeat("x", 39_999)+"y"), 0o600)
		}))
	m.upload(1).says("Box/bad: its download has failed", "FILES/large: its download is damaged")
	m.does("deploy")
	m.new.expectEach("1")
	m.new.answers("null", "getFile", "large")

	m.old.do("name", "BOX", "bad", "put", "broken", "no")
	save(t, m.project, files{"ids.txt": ""})
	m.download(0).says("Fetched: 2 ")
	m.upload(0)
	m.check(0)
}

func TestMoveExplainsWhatItLacks(t *testing.T) {
	t.Parallel()
	m := startMove(t, startOnDev, 1)
	m.fillEach()
	with := func(variable string) *move {
		c := *m.cluster
		c.env = append(c.env[:len(c.env):len(c.env)], variable)
		return &move{cluster: &c, url: m.url}
	}
	m.upload(1).says("run `move download` first")
	with("DUMP_TOKEN=").download(2).says("set DUMP_TOKEN")
	with("DUMP_TOKEN=sesam").download(1).says("another DUMP_TOKEN")
	with("CLOUDFLARE_API_TOKEN=x").download(1).says("Authentication error", "CLOUDFLARE_ACCOUNT_ID")
	with("CLOUDFLARE_API_TOKEN=").download(1).says("Box: cannot tell which objects exist")
	m.upload(1).says("Box: its download has failed")

	m.intercept.Store(new(func(w http.ResponseWriter, r *http.Request) bool {
		http.Redirect(w, r, "/login", http.StatusFound)
		return true
	}))
	m.download(1).says("redirects to /login")

	offline := *m.cluster
	offline.flags = nil
	offline.does("move", "init").says("Box and Counter", "keepName", "remove dump.js")
	save(t, m.project, files{"dump.js": "// mine"})
	offline.refuses("move", "init").says("--force")
	offline.does("move", "init", "--force")
}

func TestDownloadObeysTheLimitsOfTheOldHome(t *testing.T) {
	t.Parallel()
	m := startMove(t, startOnDev, 1)
	m.fillEach()
	m.old.do("manyKeys", "0", "250")
	m.old.do("sql", "DB2", `CREATE TABLE t AS WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL
		SELECT i + 1 FROM n WHERE i < 6000) SELECT randomblob(1000) AS v FROM n`)

	var mu sync.Mutex
	var requests int
	var pauseEnds time.Time
	m.intercept.Store(new(func(w http.ResponseWriter, r *http.Request) bool {
		mu.Lock()
		defer mu.Unlock()
		switch requests++; {
		case time.Now().Before(pauseEnds):
			t.Errorf("request %d has come too early", requests)
		case requests == 4:
			pauseEnds = time.Now().Add(time.Second)
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusTooManyRequests)
		case r.ContentLength > 1000: // as if it had exceeded the CPU time
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			return false
		}
		return true
	}))
	m.download(0, "--concurrency", "1")
	m.intercept.Store(nil)

	// A row that vanishes, and one that grows, change only their own pages.
	m.old.do("sql", "DB2", "DELETE FROM t WHERE rowid = 1")
	m.old.do("sql", "DB2", "UPDATE t SET v = randomblob(99000) WHERE rowid = 2")
	first := m.received.Swap(0)
	m.download(0, "--again")
	if again := m.received.Load(); again > first/4 {
		t.Errorf("the second pass has transferred %d bytes, and the first %d", again, first)
	}
	m.upload(0)
	m.check(0)

	m.old.do("sql", "DB2", "ALTER TABLE t ADD COLUMN w DEFAULT 7")
	m.download(0, "--again")
	m.upload(0)
	m.check(0)
}

func TestAlarmsWaitForTheDeployment(t *testing.T) {
	t.Parallel()
	m := startMove(t, startOnDev, 1)
	at := time.Now().Add(time.Hour)
	m.create("BOX", "a", "ring", fmt.Sprint(at.UnixMilli()))
	m.download(0)
	m.upload(0)
	m.does("inspect", "Box/a").says(at.UTC().Format("2006-01-02"))

	// This alarm is overdue when the Worker is deployed. It has fired in the old home meanwhile.
	for round := 1; ; round++ {
		at = time.Now().Add(time.Duration(round) * time.Second)
		m.old.do("name", "BOX", "a", "clear")
		m.old.do("name", "BOX", "a", "ring", fmt.Sprint(at.UnixMilli()))
		m.download(0, "--again")
		if time.Now().Before(at) {
			break
		}
	}
	m.upload(0)
	cmdtest.Eventually(t, "the alarm fires in the old home", func() bool {
		return m.old.do("name", "BOX", "a", "get", "rings") == "1"
	})
	m.upload(0).says("Written: 0; unchanged: 4")
	m.does("deploy")
	cmdtest.Eventually(t, "the alarm fires in the cluster", func() bool {
		return m.new.do("name", "BOX", "a", "get", "rings") == "1"
	})
}

func TestCheckAdvisesRemovalOnlyAfterComparingObjects(t *testing.T) {
	t.Parallel()
	m := startMove(t, startOnDev, 1)
	moveAndCheck := func(want string) {
		t.Helper()
		m.download(0, "--again")
		m.upload(0)
		m.check(0).says(want)
	}

	moveAndCheck("no data of Box and Counter was found")
	m.create("BOX", "a", "put", "v", "1")
	moveAndCheck("no data of Counter was found")
	m.create("TIN", "a", "put", "v", "1")
	moveAndCheck("mentions facets")
	m.check(0).lacks("delete the old Worker")

	code, err := os.ReadFile(filepath.Join(m.project, "index.js"))
	check(t, err)
	save(t, m.project, files{"index.js": strings.ReplaceAll(string(code), "facets", "other")})
	m.check(0).says("delete the old Worker").lacks("facets") // although dump.js has the word

	save(t, m.project, files{"names.txt": "a"})
	m.env = append(m.env, "CLOUDFLARE_API_TOKEN=")
	m.check(0).says("only the objects that you have listed")
}
