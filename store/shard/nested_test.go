package shard

import (
	"bytes"
	"errors"
	"slices"
	"testing"
)

var nestedPaths = [][]string{{"a"}, {""}, {"a\x00b", "%00", "/"}, {"a", "a"}}

func nestedKeyOf(path []string) string {
	key := "k"
	for _, name := range path {
		key = NestedKey(key, name)
	}
	return key
}

func contains(in ObjectRange, key []byte) bool {
	w := Write{Key: in.Start, End: in.End, Delete: true}
	return w.Removes(key)
}

func TestNestedKeysParse(t *testing.T) {
	for _, path := range append(nestedPaths, nil) {
		key := nestedKeyOf(path)
		root, got := SplitNested(key)
		if root != "k" || RootKey(key) != "k" || !slices.Equal(got, path) ||
			IsNested(key) != (path != nil) {
			t.Errorf("%q splits into %q and %q", key, root, got)
		}

		for _, prefix := range [][]byte{ObjectPrefix("C", key), RecordPrefix("C", key)} {
			for _, name := range []string{"", "x\x00\xff/y\x00z", "\xffid", "\xff/unended"} {
				class, owner, rest, ok := ParseNested(append(slices.Clip(prefix), name...))
				if !ok || string(class) != "C" || string(owner) != key || string(rest) != name {
					t.Errorf("%q and %q parse as %q and %q", key, name, owner, rest)
				}
			}
		}
	}
}

func TestNestedRecordsAreClassifiedLikeAnObjects(t *testing.T) {
	traits := func(key []byte) [7]any {
		name, isPage := PageName(string(key))
		record, _ := RecordOf(key)
		return [7]any{name, isPage, record, IsLargePage(key), IsUncached(key), IsObjectKey(key),
			ChangesData(&Write{Key: key})}
	}
	for _, path := range nestedPaths {
		for _, name := range []string{"\x80h", "\x80\x00\x00\x00\x01", "\x80\xff/a\x00\x04", "\x04",
			"\x02call", "\x03"} {
			own := append(RecordPrefix("C", "k"), name...)
			nested := append(RecordPrefix("C", nestedKeyOf(path)), name...)
			if got, want := traits(nested), traits(own); got != want {
				t.Errorf("%q: got %v, want %v", nested, got, want)
			}
			if IsNestedRecord(own) || !IsNestedRecord(nested) {
				t.Errorf("%q and %q are confused", own, nested)
			}
		}
	}

	const want = `page 68 of facet "b\x00" of facet "a" of C/k`
	page := AppendPageKey(nil, "C", nestedKeyOf([]string{"a", "b\x00"}), "h")
	if got := DescribeKey(page); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestNestedRanges(t *testing.T) {
	a := NestedKey("k", "a")
	treeStorage, treeRecords := TreeRanges("C", a)
	storage, records := NestedRanges("C", a)
	for key, want := range map[string][2]bool{"k": {}, "k2": {}, NestedKey("k", "ab"): {},
		NestedKey("k", "a\x00"): {}, a: {true, false}, NestedKey(a, ""): {true, true}} {
		value := append(ObjectPrefix("C", key), "\xffid"...)
		page := AppendPageKey(nil, "C", key, "h")
		if [2]bool{contains(treeStorage, value), contains(storage, value)} != want ||
			[2]bool{contains(treeRecords, page), contains(records, page)} != want {
			t.Errorf("%q is in the wrong ranges", key)
		}
	}
	for _, in := range []ObjectRange{treeStorage, treeRecords, storage, records} {
		if !ChangesData(&Write{Key: in.Start, End: in.End, Delete: true}) {
			t.Errorf("removing %q changes no data", in.Start)
		}
	}
}

// sortedKeys is a Reader of keys without values.
type sortedKeys [][]byte

func (sortedKeys) Get([]byte) ([]byte, bool, error) { return nil, false, errors.ErrUnsupported }

func (s sortedKeys) Scan(start, end []byte, _ bool, fn func(key, value []byte) bool) error {
	for _, key := range s {
		if contains(ObjectRange{start, end}, key) && !fn(key, nil) {
			break
		}
	}
	return nil
}

func TestHasRecordsOfEachLevel(t *testing.T) {
	a := NestedKey("k", "a")
	keys := sortedKeys{MetaKey("C", a, MetaSize), AppendPageKey(nil, "C", a, "h"),
		MetaKey("C", "k2", MetaAlarm)}
	for _, c := range []struct {
		key  string
		with Trait
		want bool
	}{{"k", Exported, true}, {"k", Small, false}, {a, Small, true}, {a, Exported, true},
		{a, Fires, false}, {NestedKey("k", "b"), 0, false}} {
		if got, err := HasRecords(keys, "C", c.key, c.with); got != c.want || err != nil {
			t.Errorf("%q with %b: got %v, %v", c.key, c.with, got, err)
		}
	}
	if err := CheckRecords(sortedKeys{MetaKey("C", a, 3)}, "C", "k"); !errors.Is(err,
		ErrUnknownRecord) {
		t.Errorf("an unknown nested record: %v", err)
	}
}

func TestNestedWritesAreStampedAsTheRoots(t *testing.T) {
	a := NestedKey("k", "a")
	storage, _ := TreeRanges("C", a)
	for _, w := range []Write{{Key: AppendPageKey(nil, "C", a, "h")},
		{Key: storage.Start, End: storage.End, Delete: true}} {
		for _, key := range []string{"k", a} {
			got, next := Stamper(0).Stamp("C", key, "v1", []Write{w})
			if len(got) != 1 || got[0].Delete || next != stamped ||
				!bytes.Equal(got[0].Key, MetaKey("C", "k", MetaWriter)) {
				t.Errorf("%q by %q: got %v", w.Key, key, got)
			}
		}
	}
}
