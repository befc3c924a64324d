//go:build slow

package workerstest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMoveRefusesObjectsWithFacets(t *testing.T) {
	t.Parallel()
	moveFacets(t, startOnDev)
}

func TestMoveRefusesObjectsWithFacetsOnWorkerd(t *testing.T) {
	needWorkerd(t)
	t.Parallel()
	moveFacets(t, startOnWorkerd)
}

func moveFacets(t *testing.T, startOld startOldHome) {
	m := startMove(t, startOld, 1)
	const agents = "CREATE TABLE cf_agents_sub_agents (name)"
	m.create("TIN", "plain", "put", "v", "1")
	m.create("BOX", "user", "put", "v", "1")
	m.create("BOX", "childless", "sql", agents)
	m.create("BOX", "agent", "sql", agents)
	m.download(0).lacks("facets")

	m.old.do("name", "BOX", "user", "useFacet")
	m.old.do("name", "BOX", "agent", "sql", "INSERT INTO cf_agents_sub_agents VALUES ('a')")
	m.download(1, "--again").says("Box/user: it may have facets", "Box/agent: it may", "2 items")
	m.upload(1).says("Box/user: its download has failed")

	m.download(0, "--without-facets")
	m.upload(0)
	m.check(1).says("Box/user: it may have facets")
	m.check(0, "--without-facets")
	m.does("sql", "Box/agent", "SELECT name FROM sqlite_schema").lacks("_ringfence")
}

func TestMoveRefusesAClassThatMentionsFacets(t *testing.T) {
	t.Parallel()
	m := startMove(t, func(t *testing.T, dir string) string {
		code, err := os.ReadFile(filepath.Join(dir, "index.js"))
		check(t, err)
		save(t, dir, files{"index.js": strings.NewReplacer(
			"keepName(ctx, env)", "keepName(ctx, env, this)",
			`Reflect.get(this.ctx, "facets")`, "this.ctx.facets").Replace(string(code))})
		return startOnDev(t, dir)
	}, 1)
	m.create("TIN", "plain", "put", "v", "1")
	m.create("BOX", "idle", "put", "v", "1")
	m.download(1).says("Box/idle: it may have facets", "1 item ")
}

func TestUploadSparesFacetsInTheCluster(t *testing.T) {
	needWorkerd(t) // only there can an object lack its name
	t.Parallel()
	m := startMove(t, startOnWorkerd, 1)
	m.create("BOX", "named", "put", "v", "1")
	id := m.createUnnamed("late", "1")
	m.download(0)
	m.upload(0)
	for _, object := range []string{"Box/named", "Box/#" + id} {
		line := strings.Replace(m.does("export", object).out, `"storage":`,
			`"facets":[{"path":["f"],"storage":[{"key":"k","value":1}]}],"storage":`, 1)
		m.run(0, line, "import", "-", "--replace")
	}

	m.old.do("name", "BOX", "named", "put", "v", "2")
	save(t, m.project, files{"names.txt": "late"})
	m.download(0, "--again")
	m.upload(1).says("Box/named: ", "Box/late: it keeps its old place, because its facets",
		"2 items")
	m.does("storage", "Box/named", "--facet", "f").says("k\t1")
	m.does("storage", "Box/#"+id, "--facet", "f").says("k\t1")
}
