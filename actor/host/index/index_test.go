package index

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// ascending has values of all kinds, with the bytes that the encoding treats specially.
var ascending = []any{int64(math.MinInt64), -1, 0, uint8(1), 256, int64(math.MaxInt64),
	time.Time{}, time.Unix(-1, 0), time.Unix(0, 0), time.Unix(0, 1), time.Unix(1<<40, 0),
	"", "\x00", "\x00\x00", "\x01", "\x02", "a", "a\x00", "a\x00b", "a\x01", "ab", "\xff",
	"\xff\xff"}

// TestPagesAgainstAModel pages through random indexes in several shards, as nodes and clients do.
func TestPagesAgainstAModel(t *testing.T) {
	for seed := range uint64(300) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		q := actor.Query{Class: "C", Index: "i", Reverse: rnd.IntN(2) == 0, Limit: 1 + rnd.IntN(9)}
		from, to := 0, len(ascending)
		if rnd.IntN(3) > 0 {
			from = rnd.IntN(len(ascending))
			q.From = ascending[from]
		}
		if rnd.IntN(3) > 0 {
			to = rnd.IntN(len(ascending))
			q.To = ascending[to]
		}
		var shards [5][]Entry
		var want, got []string
		for i, v := range ascending {
			by, _ := EncodeBy(v)
			for _, key := range []string{"%d", "%d\x01", "%dx"}[:rnd.IntN(4)] {
				key, s := fmt.Sprintf(key, i), rnd.IntN(len(shards))
				shards[s] = append(shards[s], Entry{Position: []byte(string(by) + "\x00" + key)})
				if from <= i && i <= to {
					want = append(want, key)
				}
			}
		}
		if q.Reverse {
			slices.Reverse(want)
		}
		for full := true; full && len(got) <= len(want); {
			r, err := NewRequest(q)
			if err != nil {
				t.Fatal(err)
			}
			page := NewPage(r)
			for s, entries := range shards {
				start, end, _ := page.Range()
				page.Add(Answer{Shards: []uint32{uint32(s)},
					Entries: slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool {
						return string(e.Position) < string(start) ||
							string(e.Position) >= string(end)
					})})
			}
			for _, f := range page.Found() {
				got, q.After = append(got, f.Key), f.Cursor
			}
			full = len(page.Entries) == q.Limit
		}
		if !slices.Equal(got, want) {
			t.Fatalf("seed %d, %+v:\ngot  %q\nwant %q", seed, q, got, want)
		}
	}
}

func TestAShardCountsOnce(t *testing.T) {
	p := NewPage(&Request{Limit: 10})
	p.Add(Answer{Shards: []uint32{0}, Entries: []Entry{{Position: []byte("\x03a\x00k")}}})
	p.Add(Answer{Shards: []uint32{1, 0}, Entries: []Entry{{Position: []byte("\x03b\x00k")}}})
	if s, lacks := p.Missing(2); len(p.Entries) != 1 || s != 1 || !lacks {
		t.Errorf("the page has %q, and lacks shard %d: %v", p.Entries, s, lacks)
	}
}

func TestBadQueries(t *testing.T) {
	position := []byte("\x03a\x00key")
	own := (&Request{Class: "C", Index: "i"}).cursor(position)
	other := (&Request{Class: "C", Index: "j"}).cursor(position)
	for _, c := range []struct {
		q    actor.Query
		want string
	}{
		{actor.Query{Index: "i"}, "Query.Class is empty"},
		{actor.Query{Class: "a/b", Index: "i"}, "Query.Class"},
		{actor.Query{Class: "C"}, "Query.Index"},
		{actor.Query{Class: "C", Index: "i", Limit: -1}, "Query.Limit"},
		{actor.Query{Class: "C", Index: "i", Limit: 1001}, "Query.Limit"},
		{actor.Query{Class: "C", Index: "i", From: 1.5},
			"Query.From: an index cannot be sorted by the float64"},
		{actor.Query{Class: "C", Index: "i", To: strings.Repeat("x", 1025)}, "Query.To"},
		{actor.Query{Class: "C", Index: "i", To: (*time.Time)(nil)}, "Query.To"},
		{actor.Query{Class: "C", Index: "i", After: "key"}, "Query.After"},
		{actor.Query{Class: "C", Index: "i", After: own[:len(own)-2]}, "Query.After"},
		{actor.Query{Class: "C", Index: "i", After: other}, "Query.After"},
	} {
		_, err := NewRequest(c.q)
		if err == nil || err.Code != actor.CodeBadArgument ||
			!strings.Contains(err.Message, c.want) {
			t.Errorf("%+v: got %v, want %q", c.q, err, c.want)
		}
	}
	if _, err := NewRequest(actor.Query{Class: "C", Index: "i", After: own + "\r\n"}); err != nil {
		t.Errorf("a cursor with the end of its line: %v", err)
	}
}

func FuzzRequest(f *testing.F) {
	f.Add([]byte("\x03a"), []byte{}, (&Request{Class: "C",
		Index: "i"}).cursor([]byte("\x03a\x00k")), true)
	f.Fuzz(func(_ *testing.T, from, to []byte, after string, reverse bool) {
		r := &Request{Class: "C", Index: "i", Limit: 1, From: from, To: to, After: after,
			Reverse: reverse}
		if r.Check() == nil {
			NewPage(r).Range()
			r.Query()
		}
	})
}
