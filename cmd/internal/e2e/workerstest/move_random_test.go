//go:build slow

package workerstest

import (
	"encoding/json"
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var moveSeed = flag.Int("move.seed", 1, "the first seed of the random values and tables")

func TestRandomDataMovesFromWorkerd(t *testing.T) {
	needWorkerd(t)
	t.Parallel()
	m := moveRandomData(t, startOnWorkerd, slowtest.Pick(12, 100))

	// The way back: Wrangler reads an export into a new database.
	back := t.TempDir()
	for _, name := range []string{"wrangler.json", "index.js", "random.js", "dump.js"} {
		save(t, back, files{name: m.read(name)})
	}
	w := &wranglerCLI{t: t, major: "4", project: back, api: "http://127.0.0.1:1"}
	want := map[string]string{}
	for _, db := range databases {
		// D1 takes no shadow tables, and a search index without content has nothing else.
		if strings.Contains(m.new.do("sql", db, "SELECT sql FROM sqlite_master"), "content = ''") {
			m.does("d1", "execute", db, "--command", "DROP TRIGGER added; DROP TABLE search")
		}
		m.does("d1", "export", db, "--output", back+"/back.sql")
		w.does("d1", "execute", db, "--local", "--file", "back.sql")
		want[db] = m.new.do("describeTables", db)
	}
	returned := home{t, startOnWorkerd(t, back)}
	for _, db := range databases {
		expectSameLines(t, db+" under Wrangler", returned.do("describeTables", db), want[db])
	}
}

func TestRandomDataMovesFromAnotherCluster(t *testing.T) {
	t.Parallel()
	moveRandomData(t, startOnDev, 2)
}

var databases = []string{"DB", "DB2", "DB3"}

// moveRandomData moves an object of each class for each seed, and random stores.
func moveRandomData(t *testing.T, startOld startOldHome, seeds int) *move {
	m := startMove(t, startOld, 1)
	var names []string
	for i := range seeds {
		seed := fmt.Sprint(*moveSeed + i)
		names = append(names, seed)
		m.create("BOX", seed, "fillValues", seed, "100")
		m.create("BOX", seed, "fillTables", seed)
		m.create("TIN", seed, "fillValues", seed+"000", "40")
	}
	for i, db := range databases {
		m.old.do("fillTables", db, fmt.Sprint(1000**moveSeed+i))
	}
	m.old.do("fillStores", fmt.Sprint(*moveSeed))

	m.download(0)
	m.upload(0)
	m.check(0)
	m.does("deploy")
	for _, name := range names {
		m.same("name", "BOX", name, "describeValues")
		m.same("name", "BOX", name, "describeTables")
		m.same("name", "TIN", name, "describeValues")
	}
	for _, db := range databases {
		m.same("describeTables", db)
	}
	m.same("describeStores")
	exportAll(m, names)
	return m
}

// exportAll passes each database through `d1 export` and `d1 execute`, in a Worker of its own.
func exportAll(m *move, boxes []string) {
	var config map[string]any
	check(m.t, json.Unmarshal([]byte(m.read("wrangler.json")), &config))
	sources := map[string]string{}
	var bindings []map[string]string
	add := func(name, object, want string) {
		sources[name] = want
		bindings = append(bindings, map[string]string{"binding": name},
			map[string]string{"binding": name + "_COPY"})
		m.does("export", "--db", name+".db", object)
		m.does("import", "--db", name+".db", "RingfenceD1/copier."+name)
	}
	for i, name := range []string{"one", "two", "three"} {
		add(databases[i], "RingfenceD1/"+name, m.old.do("describeTables", databases[i]))
	}
	for _, name := range boxes {
		add("B"+name, "Box/"+name, m.old.do("name", "BOX", name, "describeTables"))
	}

	text, err := json.Marshal(map[string]any{"name": "copier", "main": "index.js",
		"compatibility_date": config["compatibility_date"], "d1_databases": bindings})
	check(m.t, err)
	save(m.t, m.project, files{"copier.json": string(text)})
	for name := range sources {
		m.does("d1", "export", name, "--output", "copy.sql.gz", "--config", "copier.json")
		r := m.does("d1", "execute", name+"_COPY", "--file", "copy.sql.gz", "--config", "copier.json")
		if strings.HasPrefix(name, "DB") {
			r.says(`"posts" has 1 row without a parent`)
		}
	}

	m.does("deploy", "--config", "copier.json", "--host", "localhost")
	copier := home{m.t, strings.Replace(m.new.url, "127.0.0.1", "localhost", 1)}
	for name, want := range sources {
		expectSameLines(m.t, "the export of "+name, copier.do("describeTables", name+"_COPY"), want)
	}
}
