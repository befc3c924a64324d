package stored

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// written is a shard.
type written map[string]string

func (m written) Get(key []byte) ([]byte, bool, error) {
	v, ok := m[string(key)]
	return []byte(v), ok, nil
}

func (m written) Scan(start, end []byte, _ bool, fn func(k, v []byte) bool) error {
	for _, k := range slices.Sorted(maps.Keys(m)) {
		if k >= string(start) && (end == nil || k < string(end)) && !fn([]byte(k), []byte(m[k])) {
			break
		}
	}
	return nil
}

func (m written) apply(ws ...shard.Write) {
	for _, w := range ws {
		m[string(w.Key)] = string(w.Value)
		if w.Delete {
			delete(m, string(w.Key))
		}
	}
}

var sampleOrigin = post.Origin{Cluster: ring.ClusterID{7}, Shard: 3}

func (m written) add(t *testing.T, key string, hold work.Hold, c work.Contents) []shard.Write {
	t.Helper()
	ws, err := work.Stored(m, actor.ID{Class: "C", Key: key}).Import(&c, hold, sampleOrigin, 1)
	if err != nil {
		t.Fatal(err)
	}
	m.apply(shard.Write{Key: shard.UsesKey("C")})
	return ws
}

func TestObjectsWithWork(t *testing.T) {
	m := written{}
	message := []post.Message{{To: actor.ID{Class: "C", Key: "r"}, Method: "M"}}
	for key, c := range map[string]work.Contents{"a": {Expiry: 5}, "b": {Expiry: 10},
		"later": {Expiry: 11}, "sender": {Expiry: 5, Messages: message},
		"dormant": {Expiry: 5, Dormant: true},
		"indexed": {Indexes: []work.IndexEntry{{Index: "i", By: []byte{3}}}}} {
		m.apply(m.add(t, key, work.KeepHold, c)...)
	}
	m.apply(m.add(t, "held", work.SetHold, work.Contents{Expiry: 5})...)
	m.apply(m.add(t, "only-held", work.SetHold, work.Contents{})...)
	m.apply(shard.Write{Key: post.ReceiptsKey(message[0].To, sampleOrigin)})
	var got []string
	for q, more := (Query{Limit: 1, Now: 10}), true; more; {
		ids, follows, err := Objects(m, q)
		if err != nil || len(ids) != 1 {
			t.Fatalf("after %v: %v, %v", got, ids, err)
		}
		got, q.After, more = append(got, ids[0].Key), ids[0], follows
	}
	if want := "dormant held indexed later sender"; strings.Join(got, " ") != want {
		t.Errorf("%v, want %s", got, want)
	}
	if id, err := AwaitingImport(m); id.Key != "held" || err != nil {
		t.Errorf("awaits an import: %v, %v", id, err)
	}
}

// TestStoredFormOfWork holds the bytes of each record. Data directories and backups have them, so
// the file may only grow.
func TestStoredFormOfWork(t *testing.T) {
	m, id := written{}, actor.ID{Class: "C", Key: "k"}
	office, err := post.Open(sampleOrigin, 9, m)
	if err != nil {
		t.Fatal(err)
	}
	number, _ := work.EncodeBy(-2)
	text, _ := work.EncodeBy("a\x00b")
	ws := m.add(t, "k", work.KeepHold, work.Contents{Expiry: 9000,
		Indexes: []work.IndexEntry{{Index: "n", By: number, Value: []byte{1}},
			{Index: "s", By: text}},
		Schedules: []work.Planned{
			{Schedule: work.Schedule{Name: "once", Method: "M", Nonce: 1,
				When: work.When{At: 5000}}},
			{Arg: []byte{2}, Schedule: work.Schedule{Name: "cron", Method: "M", Nonce: 2, For: 6000,
				When:    work.When{Spec: "0 8 * * *", Zone: "Europe/Berlin"},
				Failure: retry.Failure{Tries: 2, Since: 6001, Retry: 8000, Error: "no"}}}},
		Messages: []post.Message{{To: id, Method: "M", ReplyTo: "R", Tag: "t", Arg: []byte{3}}}})
	office.Stamp(ws)
	office.Submitted(ws, 1)
	office.Applied(1)
	d, _ := office.Next()
	office.Failed(&d, 1000, "no", 0)
	m.apply(slices.Concat(ws, office.Unsaved(), work.Object{ID: id}.Hold(),
		m.add(t, "d", work.KeepHold, work.Contents{Expiry: 9000, Dormant: true}))...)
	m.apply(shard.Write{Key: shard.StartedKey("C", "k")},
		shard.Write{Key: post.ReceiptsKey(id, sampleOrigin),
			Value: post.Receipts{}.With(&post.Envelope{Seq: d.Seq}).Encode()})
	var got strings.Builder
	for _, k := range slices.Sorted(maps.Keys(m)) {
		fmt.Fprintf(&got, "%x=%x\n", k, m[k])
	}
	if want, err := os.ReadFile("testdata/work.txt"); err != nil || string(want) != got.String() {
		t.Errorf("the stored form has changed (%v):\n%s", err, &got)
	}
}
