package ops

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport"
)

const fakeShards = 4

// fakeCluster answers the requests of an export, with one object in each response.
type fakeCluster struct {
	objects map[string]string // their storage, as JSON without the brackets
	dead    map[int]bool      // shards
	sent    func(object string)
}

func describeFile(key string, blobs ...string) string {
	for i, id := range blobs {
		blobs[i] = fmt.Sprintf(`{"id":%q,"size":9}`, id)
	}
	return fmt.Sprintf(`{"key":%q,"value":{"blobs":[%s]}}`, key, strings.Join(blobs, ","))
}

const wholeBlob, shortBlob = `{"key":"size","value":9}`, `{"key":"size","value":8}`

func findShard(object string) int {
	class, key, _ := strings.Cut(object, "/")
	return int(ring.ShardOf(class, key, fakeShards))
}

func encodeFakeRing() ([]byte, error) {
	r, err := ring.First(ring.ClusterID{1},
		[]ring.Member{{ID: 1, Addr: "a:1", GossipAddr: "a:2", Boot: 1, State: ring.Up}},
		fakeShards, 1)
	if err != nil {
		return nil, err
	}
	return r.Encode(), nil
}

func (f *fakeCluster) Request(_ context.Context, _, name string, body []byte) ([]byte, error) {
	if name == "ring" {
		return encodeFakeRing()
	}
	var q ExportRequest
	if name != "export" || json.Unmarshal(body, &q) != nil || f.dead[q.Shard] {
		return nil, transport.Refuse(transport.CodeOther, "refused")
	}
	for _, object := range slices.Sorted(maps.Keys(f.objects)) {
		class, key, _ := strings.Cut(object, "/")
		if findShard(object) != q.Shard || class+"\x00"+key <= q.After.Class+"\x00"+q.After.Key ||
			q.Class != "" && class != q.Class || q.Key != "" && key != q.Key {
			continue
		}
		page := Export{Objects: []json.RawMessage{
			fmt.Appendf(nil, `{"object":%q,"storage":[%s]}`, object, f.objects[object])}}
		if q.Key == "" {
			page.Next = &ExportCursor{Class: class, Key: key}
		}
		if f.sent != nil {
			f.sent(object)
		}
		return json.Marshal(page)
	}
	return []byte("{}"), nil
}

// export returns the sorted names of what is exported, and of what is missing, with "-" in front.
func (f *fakeCluster) export(t *testing.T, what string) string {
	var o ExportOptions
	var got []string
	o.Class, o.Key, _ = strings.Cut(what, "/")
	for l, err := range At(f, "a").Export(t.Context(), o) {
		if m, ok := errors.AsType[*Missing](err); ok {
			l.Object = "-" + strings.TrimPrefix(m.What(), "object ")
		} else if err != nil {
			t.Fatal(err)
		}
		got = append(got, strings.ReplaceAll(l.Object, "Ringfence", ""))
	}
	slices.Sort(got)
	return strings.Join(got, " ")
}

func TestExportAddsTheDependentsOfWhatItReads(t *testing.T) {
	f := fakeCluster{objects: map[string]string{
		"RingfenceR2/a": `{"key":"due/1/old","value":{"blobs":["old"]}},` +
			describeFile("file/x", "1", "2") + "," + describeFile("file/y", "2") + "," +
			describeFile("part/u/00001", "3"),
		"RingfenceR2/a/b": describeFile("file/x", "1"), "RingfenceBlob/a/b/1": wholeBlob,
		"RingfenceBlob/a/1": wholeBlob, "RingfenceBlob/a/2": wholeBlob,
		"RingfenceBlob/a/3": wholeBlob, "RingfenceBlob/a/old": shortBlob,
		"RingfenceBlob/a/new": shortBlob, "RingfenceBlob/none/1": wholeBlob,
		"RingfenceWorkers/table": "", "RingfenceFile/f": "", "RingfenceBlob0/k": "",
	}}
	for what, want := range map[string]string{
		"RingfenceR2/a":    "Blob/a/1 Blob/a/2 Blob/a/3 R2/a",
		"RingfenceR2/a/b":  "Blob/a/b/1 R2/a/b",
		"RingfenceR2":      "Blob/a/1 Blob/a/2 Blob/a/3 Blob/a/b/1 R2/a R2/a/b",
		"RingfenceWorkers": "File/f Workers/table",
		"RingfenceBlob": "Blob/a/1 Blob/a/2 Blob/a/3 Blob/a/b/1 Blob/a/new Blob/a/old " +
			"Blob/none/1",
		"": "Blob/a/1 Blob/a/2 Blob/a/3 Blob/a/b/1 Blob/a/old Blob/none/1 Blob0/k File/f R2/a " +
			"R2/a/b Workers/table",
	} {
		if got := f.export(t, what); got != want {
			t.Errorf("export %s:\ngot  %s\nwant %s", what, got, want)
		}
	}
}

func TestExportReadsDependentsAfterTheirOwners(t *testing.T) {
	f := fakeCluster{objects: map[string]string{"RingfenceWorkers/table": "",
		"RingfenceR2/a": describeFile("file/x", "0", "1", "2", "3", "4", "5", "6", "7")}}
	f.sent = func(object string) { // as late as they can be complete
		for i := range 8 {
			switch object {
			case "RingfenceR2/a":
				f.objects[fmt.Sprint("RingfenceBlob/a/", i)] = wholeBlob
			case "RingfenceWorkers/table":
				f.objects[fmt.Sprint("RingfenceFile/", i)] = ""
			}
		}
	}
	got := f.export(t, "")
	if strings.Count(got, "Blob/") != 8 || strings.Count(got, "File/") != 8 ||
		strings.Contains(got, "-") {
		t.Errorf("got %s", got)
	}
}

func TestExportJumpsOverPostponedBlobs(t *testing.T) {
	const blobs = 40
	sent := 0
	f := fakeCluster{objects: map[string]string{}, sent: func(string) { sent++ }}
	for i := range blobs {
		f.objects[fmt.Sprint("RingfenceBlob/a/", i)] = wholeBlob
	}
	if got := f.export(t, ""); strings.Count(got, "Blob/") != blobs || sent > blobs+fakeShards {
		t.Errorf("the node has sent %d objects for %s", sent, got)
	}
}

func TestExportReportsBlobsThatItLacks(t *testing.T) {
	for _, what := range []string{"RingfenceR2/a", "RingfenceR2", ""} {
		f := fakeCluster{objects: map[string]string{
			"RingfenceR2/a":     describeFile("file/x", "1", "2", "3"),
			"RingfenceBlob/a/1": wholeBlob, "RingfenceBlob/a/2": wholeBlob,
			"RingfenceBlob/a/3": shortBlob}}
		f.sent = func(object string) {
			if object == "RingfenceR2/a" { // the file is replaced, and an hour passes
				delete(f.objects, "RingfenceBlob/a/2")
			}
		}
		if got := f.export(t, what); got != "-Blob/a/2 -Blob/a/3 Blob/a/1 Blob/a/3 R2/a" {
			t.Errorf("export %s: got %s", what, got)
		}

		dead := (findShard("RingfenceR2/a") + 1) % fakeShards
		f = fakeCluster{objects: map[string]string{}, dead: map[int]bool{dead: true}}
		var ids []string
		for i := range 20 {
			ids = append(ids, fmt.Sprint(i))
			f.objects["RingfenceBlob/a/"+ids[i]] = wholeBlob
		}
		f.objects["RingfenceR2/a"] = describeFile("file/x", ids...)
		got := f.export(t, what)
		if !strings.HasPrefix(got, fmt.Sprint("-shard ", dead)) || strings.Count(got, "-") != 1 {
			t.Errorf("export %s with a dead shard: got %s", what, got)
		}
	}
}

func TestExportKeepsLittleOfEachFileInMemory(t *testing.T) {
	slowtest.Only(t)
	const files, perLine = 100_000, 1000
	measureHeap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	d, before := dependents{needed: spool{dir: t.TempDir()}}, measureHeap()
	defer d.needed.reset()
	for first := 0; first < files; first += perLine {
		var records []string
		for i := first; i < first+perLine; i++ {
			records = append(records, describeFile(fmt.Sprintf("file/%0200d", i), fmt.Sprint(i)))
		}
		line := `{"storage":[` + strings.Join(records, ",") + `]}`
		if err := d.addBucket("a", []byte(line), true); err != nil {
			t.Fatal(err)
		}
	}
	if used := measureHeap() - before; used > spoolBytes*3/2+64*files || len(d.sizes) != files {
		t.Errorf("%d blobs take %d bytes", len(d.sizes), used)
	}
}
