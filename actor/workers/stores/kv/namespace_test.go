package kv

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expect[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %.500s, want %.500s", fmt.Sprint(got), fmt.Sprint(want))
	}
}

type fixture struct {
	*actortest.Object[*namespace]
	t *testing.T
}

func runOnNamespace(t *testing.T, test func(*testing.T, fixture)) {
	synctest.Test(t, func(t *testing.T) {
		test(t, fixture{actortest.New[*namespace](t, NewClass(nil), "test"), t})
	})
}

func (f fixture) put(entries ...Entry) {
	f.t.Helper()
	check(f.t, stores.Change(f.t.Context(), f, "Put", entries, nil))
}

func (f fixture) get(key string) *Entry {
	f.t.Helper()
	var entries []*Entry
	check(f.t, stores.Read(f.t.Context(), f, "Get", []string{key}, &entries))
	return entries[0]
}

func (f fixture) list(q Query) (page Page) {
	f.t.Helper()
	check(f.t, stores.Read(f.t.Context(), f, "List", q, &page))
	return page
}

// expectRecords compares the numbers of stored records by prefix, without the ledger's.
func (f fixture) expectRecords(want map[string]int) {
	f.t.Helper()
	got := map[string]int{}
	for key := range f.Stored() {
		if !strings.HasPrefix(key, stores.LedgerPrefix) {
			got[strings.Split(key, "/")[0]]++
		}
	}
	expect(f.t, got, want)
}

func makeValue(size int) []byte { return bytes.Repeat([]byte("abcdefg"), size/7+1)[:size] }

func makeEntries(prefix string, count int, e Entry) (all []Entry) {
	for i := range count {
		e.Key = fmt.Sprint(prefix, i)
		all = append(all, e)
	}
	return all
}

func TestStoredRecordsKeepTheirFormat(t *testing.T) {
	runOnNamespace(t, func(t *testing.T, f fixture) {
		f.put(Entry{Key: "a", Value: []byte("v"), Metadata: "{}", Expiration: 2e9},
			Entry{Key: "b", Value: makeValue(4097)})
		var a, b map[string]any
		var at int64
		var part []byte
		all := f.Stored()
		check(t, all["key/a"].Decode(&a))
		check(t, all["key/b"].Decode(&b))
		check(t, all["expiry/2000000000/a"].Decode(&at))
		check(t, all[fmt.Sprintf("part/%s/00", b["parts"])].Decode(&part))
		expect(t, fmt.Sprint(a, at, len(part)),
			"map[expiration:2000000000 metadata:{} size:1 value:v] 2000000000 4097")
	})
}

func TestReplacedAndDeletedValuesLeaveNoRecords(t *testing.T) {
	runOnNamespace(t, func(t *testing.T, f fixture) {
		for i, size := range []int{maxInline, maxInline + 1, partBytes + 1, 1, partBytes} {
			f.put(Entry{Key: "a", Value: makeValue(size), TTL: int64(3600 + i)})
			f.Advance(time.Minute)
			expect(t, f.get("a").Value, makeValue(size))
		}
		check(t, stores.Change(t.Context(), f, "Delete", []string{"a", "absent"}, nil))
		f.expectRecords(map[string]int{})
	})
}

func TestKeysExpireAtTheTimeOfTheirLastWrite(t *testing.T) {
	runOnNamespace(t, func(t *testing.T, f fixture) {
		f.put(Entry{Key: "late", TTL: 600})
		f.put(makeEntries("", maxSwept, Entry{TTL: 60})...)
		f.put(makeEntries("more/", 3, Entry{TTL: 60, Value: makeValue(maxInline + 1)})...)
		f.Move()
		f.put(Entry{Key: "0"}, Entry{Key: "1", TTL: 120})
		f.Advance(59 * time.Second)
		expect(t, f.get("2") != nil, true)
		f.Advance(5 * time.Second)
		f.expectRecords(map[string]int{"key": 3, "expiry": 2})
		f.Advance(10 * time.Minute)
		f.expectRecords(map[string]int{"key": 1})
	})
}

func TestReadsHideExpiredKeysBeforeTheSweep(t *testing.T) {
	slowtest.Only(t)
	runOnNamespace(t, func(t *testing.T, f fixture) {
		check(t, f.Inside(t.Context(), func(ctx context.Context, n *namespace) error {
			expired := map[string]any{}
			for i := range maxScanned {
				expired[fmt.Sprint(headPrefix, i)] = head{Expiration: time.Now().Unix()}
			}
			return n.storage.PutMany(ctx, expired)
		}))
		f.put(Entry{Key: "a"}, Entry{Key: "b"})
		expect(t, f.get("0"), nil)
		page := f.list(Query{})
		expect(t, len(page.Keys), 0)
		page = f.list(Query{Cursor: page.Cursor, Limit: 1})
		expect(t, page.Keys, []Key{{Name: "a"}})
		expect(t, f.list(Query{Cursor: page.Cursor, Limit: 1}), Page{Keys: []Key{{Name: "b"}}})
	})
}

func TestRefusedWriteChangesNothing(t *testing.T) {
	runOnNamespace(t, func(t *testing.T, f fixture) {
		for want, e := range map[string]Entry{
			"key length limit": {Key: strings.Repeat("k", maxKey+1)},
			"valid JSON":       {Key: "b", Metadata: "{"},
			"split them":       {Key: "b", Value: makeValue(partBytes + 1)},
		} {
			err := stores.Change(t.Context(), f, "Put", []Entry{{Key: "a"}, e}, nil)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %s", err, want)
			}
		}
		f.expectRecords(map[string]int{})
	})
}

func TestInterruptedLargeWriteKeepsTheOldValueAndCanBeRetried(t *testing.T) {
	slowtest.Only(t)
	old := Entry{Key: "a", Value: makeValue(maxInline + 1)}
	large := Entry{Key: "a", Value: makeValue(2*partBytes + 1)}
	for access, finished := 1, false; !finished; access++ {
		runOnNamespace(t, func(t *testing.T, f fixture) {
			f.put(old)
			f.MoveAt(access)
			finished = f.Call(t.Context(), "Put", stores.Write[[]Entry]{Arg: []Entry{large}}, nil) == nil
			f.MoveAt(0)
			if finished {
				expect(t, access > 6, true)
				return
			}
			f.Advance(time.Minute)
			expect(t, f.get("a").Value, old.Value)
			f.expectRecords(map[string]int{"key": 1, "part": 1})

			f.MoveAt(access)
			f.put(large)
			f.MoveAt(0)
			f.Advance(time.Minute)
			expect(t, f.get("a").Value, large.Value)
			f.expectRecords(map[string]int{"key": 1, "part": 3})
		})
	}
}

func TestManyLargeValuesAreFreedInTheBackground(t *testing.T) {
	slowtest.Only(t)
	runOnNamespace(t, func(t *testing.T, f fixture) {
		for _, e := range makeEntries("", 5, Entry{Value: makeValue(maxFreed), TTL: 60}) {
			f.put(e)
		}
		f.put(makeEntries("", 3, Entry{})...)
		f.expectRecords(map[string]int{"key": 5, "expiry": 2, "orphan": 2, "part": 16})
		f.Advance(2 * time.Minute)
		f.expectRecords(map[string]int{"key": 3})
	})
}

func TestWrongClockDeletesNoKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var far atomic.Bool
		f := fixture{actortest.New[*namespace](t, NewClass(far.Load), "test"), t}
		f.put(Entry{Key: "a", TTL: 60})
		far.Store(true)
		f.Advance(time.Hour)
		f.put(Entry{Key: "b"})
		f.expectRecords(map[string]int{"key": 2, "expiry": 1})
		far.Store(false)
		f.Advance(2 * time.Hour)
		f.expectRecords(map[string]int{"key": 1})
	})
}
