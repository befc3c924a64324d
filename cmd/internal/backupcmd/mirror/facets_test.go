package mirror

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/store/shard"
)

// facetOf returns the name with which a site writes to a facet of Room/a.
func facetOf(path ...string) string {
	object := "Room/a"
	for _, name := range path {
		object = shard.NestedKey(object, name)
	}
	return object
}

func (s *site) deployRoom() {
	s.put(deploy.TableID.String(), deploy.KeyNames, map[string]any{"classes": map[string]any{
		"Room": map[string]any{"worker": "chat", "export": "Room"}}})
}

func (s *site) fillFacets() {
	const script = `CREATE TABLE t (n); INSERT INTO t VALUES `
	s.put("Room/a", "k", 0)
	s.putDatabase("Room/a", script+"(0)")
	s.commit("Room/a", s.makePut(facetOf("x"), "k", 1), s.makePut(facetOf("x", "<y\x00"), "k", 2))
	s.commit("Room/a", s.makePages(facetOf("x"), script+"(1)")[1:]...)
	s.commit("Room/a", s.makePages(facetOf("z"), script+"(3)")[1:]...)
}

const (
	facetKeys = `SELECT _object, key, value FROM "Room:facets._plain" ORDER BY value`
	facetRows = `SELECT _object ->> 1, n FROM "Room:facets.t" ORDER BY n`
	facetList = `SELECT facet ->> '$[#-1]', changed FROM _facets ORDER BY 1`
)

func (s *site) wantFacets() {
	s.t.Helper()
	s.want(`SELECT _object, key, value FROM "Room._storage"`, "a|k|0")
	s.want(`SELECT _object, n FROM "Room.t"`, "a|0")
	s.want(facetKeys, `["a","x"]|k|1; ["a","x","<y%00"]|k|2`)
	s.want(facetRows, "x|1; z|3")
	s.want(`SELECT count(*) FROM _facets WHERE facet = json_array('a', 'x', '<y%00')`, "1")
}

func TestFacetsFollowTheirWrites(t *testing.T) {
	s := newSite(t)
	s.deployRoom()
	s.put("Room/other", "k", 0)
	s.remove("Room/other")
	s.put("Room/a", "k", 0)
	s.update()
	s.fillFacets()
	s.update()
	s.wantFacets()

	s.commit("Room/a",
		s.makePages(facetOf("z"), `CREATE TABLE t (n); INSERT INTO t VALUES (4)`)[1:]...)
	if r := s.update(); r.Rows != 1 {
		t.Errorf("one row of one facet: %+v", r)
	}
	s.want(facetRows, "x|1; z|4")
	s.want(facetList, "<y%00|2; x|2; z|3")
	s.want(changes, "a|3|0")

	s.commit("Room/a", removal(s.makePut(facetOf("x", "<y\x00"), "k", 0).Key))
	s.update()
	s.want(facetList, "x|2; z|3")

	x := parseID(facetOf("x"))
	s.commit("Room/a", rangeRemoval(shard.ObjectPrefix(x.Class, x.Key)),
		rangeRemoval(shard.RecordPrefix(x.Class, x.Key)))
	s.update()
	s.want(facetKeys, "")
	s.want(facetRows, "z|4")
	s.want(`SELECT _object, n FROM "Room.t"`, "a|0")

	_, records := shard.NestedRanges("Room", "a")
	s.commit("Room/a", rangeRemoval(records.Start))
	s.update()
	s.want(facetRows, "")
	s.want(facetList, "")
}

func TestLargeEventOfAFacetIsWhole(t *testing.T) {
	s := newSite(t)
	s.deployRoom()
	s.fillFacets()

	stage, x := parts.Stage{Object: parseID("Room/a"), Name: 1}, facetOf("x")
	all := [][]shard.Write{{s.makePut(x, "k", 9)},
		s.makePages(x, `CREATE TABLE t (n); INSERT INTO t VALUES (9)`)[1:]}
	steps := [][]shard.Write{stage.CommitBy(parseID(x))}
	for _, ws := range all {
		s.commit("Room/a", stage.Store(ws)...)
		fold, err := stage.Fold(ws, post.Origin{})
		s.must(err)
		steps = append(steps, fold)
	}
	s.update()
	s.wantFacets()

	for _, ws := range append(steps, stage.Finish()) {
		s.commit("Room/a", ws...)
		s.update()
		s.want(facetKeys, `["a","x","<y%00"]|k|2; ["a","x"]|k|9`)
		s.want(facetRows, "z|3; x|9")
	}
}

func TestFacetsComeAndGoWithTheirObject(t *testing.T) {
	s := newSite(t)
	s.deployRoom()
	s.fillFacets()
	s.update()
	s.wantFacets()

	s.remove("Room/a")
	s.update()
	for _, query := range []string{facetKeys, facetRows, facetList} {
		s.want(query, "")
	}

	s.commit("Room/a", s.makePages(facetOf("z"), `CREATE TABLE t (n); INSERT INTO t VALUES (3)`)...)
	s.update()
	s.want(changes, "a|3|0")
	s.want(facetRows, "z|3")
}

func TestKeysAreAFacetsOnlyInAWorkersClass(t *testing.T) {
	s := newSite(t)
	s.fillFacets()
	s.update()
	s.commit("Room/a", s.makePut(facetOf("x"), "k", 1))
	s.update()
	s.want(`SELECT hex(key) FROM "Room._storage" WHERE value = '1'`, "FF2F78006B")
	s.want(facetKeys, "")
	s.want(facetRows, "x|1; z|3")

	s.deployRoom()
	s.update()
	s.wantFacets()
}

func TestDamagedFacetIsReported(t *testing.T) {
	s := newSite(t)
	s.deployRoom()
	s.fillFacets()
	s.update()

	pages := s.makePages(facetOf("z"), `CREATE TABLE t (n); INSERT INTO t VALUES (5)`)[1:]
	for i := range pages {
		if shard.IsLargePage(pages[i].Key) {
			pages[i].Value = []byte("damage")
		}
	}
	s.commit("Room/a", pages...)
	r := s.update()
	if r.DamagedCount != 1 || r.Damaged[0].Object != "Room/a" ||
		!strings.HasPrefix(r.Damaged[0].Error, `facet ["a","z"]: `) {
		t.Errorf("got %+v", r.Damaged)
	}
	s.wantFacets()
}

func TestFacetsWithInvalidNamesStayApart(t *testing.T) {
	name := func(facet string) actor.ID { return fileID(parseID(facetOf(facet))) }
	if a, b, c := name("\xed\xa0\x80"), name("\xed\xa0\x81"), name("%ED%A0%80"); a == b || a == c {
		t.Errorf("got %v, %v and %v", a, b, c)
	}
}
