package shard

import (
	"errors"
	"slices"
	"testing"
)

func TestRangesHoldExactlyTheRecordsWithTheTraits(t *testing.T) {
	for with := range Post << 1 {
		var got, want []byte
		for _, in := range RecordRanges("C", "k", with) {
			for n := range 256 {
				if w := (Write{Key: in.Start, End: in.End, Delete: true}); w.Removes(
					MetaKey("C", "k", byte(n))) {
					got = append(got, byte(n))
				}
			}
		}
		for _, r := range records {
			if IsRecord(MetaKey("C", "k", r.Number), with) {
				want = append(want, r.Number)
			}
		}
		if !slices.Equal(got, want) || !slices.IsSorted(got) {
			t.Fatalf("traits %b: the ranges have %v, want %v in order", with, got, want)
		}
	}
}

// The data tools find each record through the code that handles it, so they would miss a record
// without a handler.
func TestEveryRecordHasOneHandler(t *testing.T) {
	for _, r := range records {
		if by := r.Traits & (Small | Work); by != Small && by != Work && r.Number < MetaPages {
			t.Errorf("%s must be either Small or Work", r.Name)
		}
	}
}

func TestOtherKeysAreNotRecords(t *testing.T) {
	for _, key := range [][]byte{nil, appendObject(nil, kindMeta, "C", "k"), MetaKey("C", "k", 3),
		append(ObjectPrefix("C", "k"), MetaAlarm)} {
		if _, err := RecordOf(key); !errors.Is(err, ErrUnknownRecord) || IsRecord(key, 0) {
			t.Errorf("%q: %v", key, err)
		}
	}
}
