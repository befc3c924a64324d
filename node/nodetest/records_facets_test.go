package nodetest_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/store/shard"
)

// These tests write the keys of facets directly. No node serves the class Room, so it counts as a
// Worker's. Package workerstest has a test with a real one.

var roomID = actor.ID{Class: "Room", Key: "r"}

func facetKey(id actor.ID, path ...string) string {
	for _, name := range path {
		id.Key = shard.NestedKey(id.Key, name)
	}
	return id.Key
}

func facetItem(id actor.ID, name string, path ...string) shard.Write {
	return shard.Write{Key: append(shard.ObjectPrefix(id.Class, facetKey(id, path...)), name...),
		Value: []byte{7}}
}

// facetPages returns a head and pages, which no test opens as a database.
func facetPages(id actor.ID, n int, path ...string) []shard.Write {
	key := facetKey(id, path...)
	ws := []shard.Write{{Key: shard.AppendPageKey(nil, id.Class, key, pagefile.HeadKey),
		Value: []byte("head")}}
	for i := range n {
		page := shard.AppendPageKey(nil, id.Class, key, fmt.Sprintf("%05d", i))
		ws = append(ws,
			shard.Write{Key: page, Value: bytes.Repeat([]byte{byte(i)}, pagefile.PageSize)})
	}
	return ws
}

// facetTree has facets with only keys, only pages, both or neither, and the longest names and key.
func facetTree(id actor.ID) []shard.Write {
	long := strings.Repeat("\U0001F600", 256)
	return slices.Concat([]shard.Write{facetItem(id, "own"), facetItem(id, "\xffid"),
		facetItem(id, "k", ""), facetItem(id, "k", "a"), facetItem(id, "\xffid", "a"),
		facetItem(id, "k", "a", "b\x00%"),
		facetItem(id, strings.Repeat("k", limit.MaxKey), long, long, long)},
		facetPages(id, 20, "a"), facetPages(id, 1, "only pages"),
		facetPages(id, 1, long, long, long))
}

// readTree returns the stored keys and pages of an object and its facets, without its name.
func readTree(c *nodetest.Cluster, id actor.ID) map[string]string {
	tree := map[string]string{}
	for k, v := range c.ReadShard(id) {
		class, key, rest, _ := shard.ParseObject([]byte(k))
		if string(class) == id.Class && string(key) == id.Key && shard.IsObjectKey([]byte(k)) {
			tree[k[:1]+string(rest)] = v
		}
	}
	return tree
}

func startWithFacets(t *testing.T, id actor.ID,
	ws []shard.Write) (*nodetest.Cluster, bucket.Bucket) {
	c, b := nodetest.StartSmall(t, nil, memos(nil)), bucket.NewMemory()
	c.EditShard(id, memos(nil), b, ws...)
	if _, err := operator(c).FullMoment(t.Context()); err != nil {
		t.Fatal(err)
	}
	return c, b
}

func wantTree(t *testing.T, what string, c *nodetest.Cluster, id actor.ID, want map[string]string) {
	t.Helper()
	if got := readTree(c, id); !maps.Equal(got, want) {
		t.Errorf("%s: got %d keys, which differ from the %d wanted", what, len(got), len(want))
	}
}

func TestToolsCopyAndRemoveFacets(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		size := shard.Write{Key: shard.MetaKey(roomID.Class, facetKey(roomID, "a"), shard.MetaSize),
			Value: []byte{1}}
		c, b := startWithFacets(t, roomID, append(facetTree(roomID), size))
		want, point := readTree(c, roomID), mustMoment(t, c)
		if len(want) != len(facetTree(roomID)) {
			t.Fatalf("the object has %d keys", len(want))
		}

		text := exportText(t, c)
		if !strings.Contains(text, `{"path":["a","b%00%25"],"storage":[{"key":"k","value":7}]}`) {
			t.Errorf("the export is %.500s", text)
		}
		if n := importText(t, c, text, ops.Refuse, false); n.Objects != 1 || n.Failed != 0 {
			t.Errorf("into the same object: %+v", n)
		}
		other := nodetest.StartSmall(t, nil, memos(nil))
		importText(t, other, text, ops.Refuse, false)
		wantTree(t, "import", other, roomID, want)

		cfg := restore.Config{Bucket: b, Data: "/data", Store: nodetest.StoreOn(vfs.NewMem()),
			Settings: restore.Settings{Shards: 3}}
		if _, err := restore.Run(t.Context(), cfg); err != nil {
			t.Fatal(err)
		}
		wantTree(t, "restore", nodetest.StartRestored(t, cfg, nil, memos(nil)), roomID, want)

		mustRewind(t, c, roomID.Class, roomID.Key, point, "copy")
		wantTree(t, "rewind --as", c, actor.ID{Class: roomID.Class, Key: "copy"}, want)

		importText(t, c,
			`{"object":"Room/r","facets":[{"path":["new"],"pages":[{"name":"AA=="}]}]}`,
			ops.Replace, false)
		replaced := readTree(c, roomID)
		if len(replaced) != 1 {
			t.Errorf("import --replace leaves %d keys", len(replaced))
		}
		rewound := mustRewind(t, c, roomID.Class, roomID.Key, point, "")
		wantTree(t, "rewind", c, roomID, want)
		if mustRewind(t, c, roomID.Class, roomID.Key, rewound.Undo, "").Empty {
			t.Error("an object with only a facet's page counts as empty")
		}
		wantTree(t, "undo", c, roomID, replaced)

		err := operator(other).Delete(t.Context(), ops.DeleteRequest{Object: roomID.String()})
		if err != nil {
			t.Fatal(err)
		}
		wantTree(t, "delete", other, roomID, nil)
	})
}

// The root's pages take several requests, and the facets' pages must still begin with their first.
func TestFacetsFollowALargeDatabaseInAnExport(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		own := facetPages(roomID, 10<<20/pagefile.PageSize)
		c, _ := startWithFacets(t, roomID, append(own, facetPages(roomID, 2, "a")...))

		other := nodetest.StartSmall(t, nil, memos(nil))
		importText(t, other, exportText(t, c), ops.Refuse, false)
		wantTree(t, "import", other, roomID, readTree(c, roomID))
	})
}

func TestImportNoticesEveryOtherFacet(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		const perLine = (2<<20)/pagefile.PageSize - 1
		tree := slices.Concat(facetPages(roomID, perLine, "b"), facetPages(roomID, 3*perLine, "d"))
		c, _ := startWithFacets(t, roomID, tree)
		want, text := readTree(c, roomID), exportText(t, c)
		other := nodetest.StartSmall(t, nil, memos(nil))
		importText(t, other, text, ops.Refuse, false)
		wantTree(t, "import in parts", other, roomID, want)
		if n := importText(t, other, text, ops.Refuse, false); n.Objects != 1 {
			t.Errorf("a repeated import: %+v", n)
		}

		// One of these lies in the gap between two lines.
		var third ops.Exported
		if err := json.Unmarshal([]byte(strings.Split(text, "\n")[3]), &third); err != nil {
			t.Fatal(err)
		}
		between := append(shard.RecordPrefix(roomID.Class, roomID.Key), third.FacetPagesFrom...)
		for _, extra := range []shard.Write{facetPages(roomID, 0)[0], facetPages(roomID, 0, "a")[0],
			{Key: between, Value: []byte{1}}, facetPages(roomID, 0, "e")[0]} {
			other.EditShard(roomID, memos(nil), nil, extra)
			if n := importText(t, other, text, ops.Refuse, false); n.Failed != 1 {
				t.Errorf("with %s: %+v", shard.DescribeKey(extra.Key), n)
			}
			other.EditShard(roomID, memos(nil), nil, shard.Write{Key: extra.Key, Delete: true})
		}
		if n := importText(t, other, `{"object":"Room/r"}`, ops.Refuse, false); n.Failed != 1 {
			t.Errorf("a file without facets: %+v", n)
		}
	})
}

func TestFacetsAreListedAndReadApart(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, _ := startWithFacets(t, roomID, facetTree(roomID))
		var listed []string
		for q := (ops.InspectRequest{Object: roomID.String(), Limit: 2}); ; {
			i, err := operator(c).InspectWith(t.Context(), q)
			if err != nil || i.Keys != 2 || len(i.Facets) > 2 {
				t.Fatalf("got %+v, %v", i, err)
			}
			for _, f := range i.Facets {
				listed = append(listed, fmt.Sprintf("%.6s:%d", f.Path, f.Keys))
			}
			if q.FacetCursor = i.FacetCursor; q.FacetCursor == "" {
				break
			}
		}
		want := strings.ReplaceAll("[]:1 [a]:2 [a b%00%2]:1 [only p]:0 [L]:0 [L L]:0 [L L L]:1",
			"L", strings.Repeat("\U0001F600", 6))
		if got := strings.Join(listed, " "); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}

		for _, read := range []struct {
			path []string
			want string
		}{{nil, "own \xffid"}, {[]string{"a"}, "k \xffid"}, {[]string{"a", "b%00%25"}, "k"},
			{[]string{"a", "b\x00%"}, "k"}, {[]string{"only pages"}, ""}} {
			if got := listKeys(t, c, roomID, read.path); got != read.want {
				t.Errorf("facet %q has %q, want %q", read.path, got, read.want)
			}
		}
		_, err := operator(c).Storage(t.Context(),
			ops.StorageRequest{Object: roomID.String(), Facet: ops.FacetPath{"b"}})
		if !strings.Contains(fmt.Sprint(err), `facet "b" of object Room/r: it stores nothing`) {
			t.Errorf("a wrong name: %v", err)
		}
	})
}

// listKeys reads one key at a time.
func listKeys(t *testing.T, c *nodetest.Cluster, id actor.ID, path []string) string {
	var keys []string
	for from := new(value.Text); from != nil; {
		page, err := operator(c).Storage(t.Context(),
			ops.StorageRequest{Object: id.String(), Facet: ops.NewFacetPath(path),
				From: *from, Limit: 1})
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range page.Storage {
			keys = append(keys, string(e.Key))
		}
		from = page.Next
	}
	return strings.Join(keys, " ")
}

func TestGoClassKeepsKeysThatLookLikeAFacets(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		id := actor.ID{Class: "Memo", Key: "m"}
		c, _ := startWithFacets(t, id,
			[]shard.Write{facetItem(id, "\xff/a"), facetItem(id, "k", "a")})
		if got := listKeys(t, c, id, nil); got != "\xff/a \xff/a\x00k" {
			t.Errorf("its keys are %q", got)
		}
		if i, err := operator(c).Inspect(t.Context(), id.String()); err != nil || i.Keys != 2 ||
			len(i.Facets) > 0 {
			t.Errorf("got %+v, %v", i, err)
		}

		text, other := exportText(t, c), nodetest.StartSmall(t, nil, memos(nil))
		if strings.Contains(text, "facets") {
			t.Errorf("earlier releases cannot import %s", text)
		}
		importText(t, other, text, ops.Refuse, false)
		wantTree(t, "import", other, id, readTree(c, id))
	})
}

func TestSessionFetchesFacets(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		id := actor.ID{Class: "Memo", Key: "m"}
		c, _ := startWithFacets(t, id, facetTree(id))
		session := c.StartSession(overlay.Config{}, memos(nil))
		mustCall[string](t, session.Client().Object(id.Class, id.Key), "Get", nil)
		wantTree(t, "dev --from", session, id, readTree(c, id))
	})
}
