package store

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/decode"
)

// journalItem is one item of a record. value aliases the record.
type journalItem struct {
	kind     byte
	group    ring.GroupID
	from, to uint64 // an entry: from is its index
	value    []byte
}

// items calls fn for each item of a record, in order. It stops when fn returns an error, and
// returns that. fn must not keep the item.
func items(b []byte, fn func(*journalItem) error) error {
	var it journalItem // reused, because it escapes to the heap
	for len(b) > 0 {
		rest, err := it.cut(b)
		if err != nil {
			return err
		}
		if err := fn(&it); err != nil {
			return err
		}
		b = rest
	}
	return nil
}

// cut reads the first item of b and returns the rest.
func (it *journalItem) cut(b []byte) (rest []byte, err error) {
	d := decode.Reader{Rest: b[1:]}
	*it = journalItem{kind: b[0]}
	g := d.Uvarint()
	it.group = ring.GroupID(g)
	if g > math.MaxUint32 {
		d.Fail("group %d", g)
	}
	switch it.kind {
	case itemEntry:
		it.from = d.Uvarint()
		it.value = d.Bytes()
	case itemDelete:
		it.from, it.to = d.Uvarint(), d.Uvarint()
	case itemHardState:
		it.value = d.Bytes()
	case itemClear:
	default:
		d.Fail("unknown item kind %d", it.kind)
	}
	return d.Rest, d.Err
}

// opened returns the items of a record, if its checksum and format are right.
func opened(number uint64, rec []byte) ([]byte, error) {
	switch {
	case len(rec) < journalHead || journalSum(number, rec[4:]) != binary.BigEndian.Uint32(rec):
		return nil, errors.New("a wrong checksum")
	case rec[4] != journalFormat:
		return nil, fmt.Errorf("format %d, and this version reads format %d", rec[4], journalFormat)
	}
	return rec[journalHead:], nil
}

func journalSum(number uint64, b []byte) uint32 {
	var n [8]byte
	binary.BigEndian.PutUint64(n[:], number)
	return crc32.Update(crc32.Checksum(n[:], castagnoli), castagnoli, b)
}

// entryIndex returns the index in the key of an entry.
func entryIndex(key []byte) (uint64, error) {
	if len(key) != entryKeyLen || key[5] != partItems {
		return 0, fmt.Errorf("key %x is not the key of a log entry", key)
	}
	return binary.BigEndian.Uint64(key[len(key)-8:]), nil
}

func appendRecordNumber(b []byte, number uint64) []byte {
	return binary.BigEndian.AppendUint64(append(b, spaceJournal), number)
}

// lastOfEach sorts items and keeps the last one for each entry or hard state.
func lastOfEach(all []journalItem) []journalItem {
	if slices.IsSortedFunc(all, func(a, b journalItem) int { return cmp.Or(a.compare(&b), -1) }) {
		return all
	}
	slices.SortStableFunc(all, func(a, b journalItem) int { return a.compare(&b) })
	last := all[:0]
	for i := range all {
		if i+1 == len(all) || all[i].compare(&all[i+1]) != 0 {
			last = append(last, all[i])
		}
	}
	return last
}

func (it *journalItem) compare(o *journalItem) int {
	return cmp.Or(cmp.Compare(it.group, o.group), cmp.Compare(it.kind, o.kind),
		cmp.Compare(it.from, o.from))
}

func recordError(number uint64, err error) error {
	return fmt.Errorf("record %d of the logs' journal: %w", number, err)
}
