package objects

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

// pageStore has the pages of one object, as its shard keeps them. It is also the shard's reader.
type pageStore map[string][]byte

var pageOwner = actor.ID{Class: "Sheet", Key: "a"}

func (s pageStore) key(name string) string {
	return string(shard.PagePrefix(pageOwner.Class, pageOwner.Key)) + name
}

func (s pageStore) Page(_ context.Context, name string) ([]byte, bool, error) {
	return s.Get([]byte(s.key(name)))
}

func (s pageStore) WritePages(_ context.Context, entries []actor.Entry) error {
	for _, e := range entries {
		if s[s.key(e.Key)] = hosting.SharedBytes(e.Value); s[s.key(e.Key)] == nil {
			delete(s, s.key(e.Key))
		}
	}
	return nil
}

func (s pageStore) Get(key []byte) ([]byte, bool, error) {
	v, ok := s[string(key)]
	return v, ok, nil
}

func (s pageStore) Scan(start, end []byte, _ bool, fn func(k, v []byte) bool) error {
	for _, k := range slices.Sorted(maps.Keys(s)) {
		if k >= string(start) && (end == nil || k < string(end)) && !fn([]byte(k), s[k]) {
			break
		}
	}
	return nil
}

// content returns the whole file.
func (s pageStore) content(t *testing.T) []byte {
	t.Helper()
	f := pagefile.New(t.Context(), s)
	if err := f.Begin(); err != nil {
		t.Fatal(err)
	}
	out := make([]byte, f.Size())
	for at := 0; at < len(out); at += pagefile.PageSize {
		if _, err := f.ReadAt(out[at:][:pagefile.PageSize], int64(at)); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

// write changes some pages of the file, the first one included, as SQLite does.
func (s pageStore) write(t *testing.T, pages ...int) {
	t.Helper()
	f := pagefile.New(t.Context(), s)
	if err := f.Begin(); err != nil {
		t.Fatal(err)
	}
	for _, n := range append([]int{0}, pages...) {
		page := make([]byte, pagefile.PageSize)
		for i := range page {
			page[i] = byte(rand.Uint32())
		}
		if _, err := f.WriteAt(page, int64(n)*pagefile.PageSize); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := f.Flush(); err != nil {
		t.Fatal(err)
	}
}

func TestDatabaseThatComesInPartsIsImportedWhole(t *testing.T) {
	slowtest.Only(t)
	from, to := pageStore{}, pageStore{}
	all := make([]int, 3*partBytes/pagefile.PageSize)
	for i := range all {
		all[i] = i + 1
	}
	from.write(t, all...)

	answers := 0
	after := &ops.ExportCursor{Class: pageOwner.Class, Key: pageOwner.Key}
	for ; after != nil; answers++ {
		lines, next, err := exportLines(from, after, false, 0, partBytes)
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range lines {
			var e ops.Exported
			if err := json.Unmarshal(line, &e); err != nil {
				t.Fatal(err)
			}
			c, err := e.Content()
			if err != nil {
				t.Fatal(err)
			}
			if c.NewPages { // as the host does
				clear(to)
			}
			if err := to.WritePages(t.Context(), c.Pages); err != nil {
				t.Fatal(err)
			}
		}
		after = next
	}

	if answers < 3 {
		t.Errorf("the database came in %d answers", answers)
	}
	if !bytes.Equal(to.content(t), from.content(t)) || len(to) != len(from) {
		t.Error("the import has another database")
	}
}
