package movedata

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"maps"
	"math/bits"
	"slices"
)

// Fingerprint has a digest for each part of an item, such as a table. The zero value is that of an
// absent item.
type Fingerprint struct {
	parts map[string]digest
	// HasData is false for an item with nothing but empty tables, which code creates by itself.
	HasData bool
}

// digest is a sum of hashes, so the order of rows does not matter.
type digest [2]uint64

// Add adds a record, such as a row, to a part. The part's name completes "it differs in".
func (f *Fingerprint) Add(part string, fields ...[]byte) {
	var record []byte
	for _, field := range fields {
		record = appendField(record, field)
	}
	f.addRecord(part, record)
}

func appendField(record, field []byte) []byte {
	return append(binary.AppendUvarint(record, uint64(len(field))), field...)
}

func (f *Fingerprint) addRecord(part string, record []byte) {
	if f.parts == nil {
		f.parts = map[string]digest{}
	}
	sum, d := sha256.Sum256(record), f.parts[part]
	low, carry := bits.Add64(d[0], binary.BigEndian.Uint64(sum[:]), 0)
	high, _ := bits.Add64(d[1], binary.BigEndian.Uint64(sum[8:]), carry)
	f.parts[part] = digest{low, high}
}

// IsAbsent reports whether the item has nothing at all.
func (f Fingerprint) IsAbsent() bool { return len(f.parts) == 0 }

// Digest returns one text for the whole item. A download keeps it, so it must stay the same.
func (f Fingerprint) Digest() string {
	var all []byte
	for _, part := range slices.Sorted(maps.Keys(f.parts)) {
		all = appendField(all, []byte(part))
		all = binary.BigEndian.AppendUint64(all, f.parts[part][0])
		all = binary.BigEndian.AppendUint64(all, f.parts[part][1])
	}
	sum := sha256.Sum256(all)
	if f.HasData {
		return hex.EncodeToString(sum[:16]) + dataMark
	}
	return hex.EncodeToString(sum[:16])
}

// dataMark ends the Digest of an item that has data.
const dataMark = "+"

// Differences returns the parts in which two items differ, sorted.
func (f Fingerprint) Differences(other Fingerprint) []string {
	parts := slices.Concat(slices.Collect(maps.Keys(f.parts)), slices.Collect(maps.Keys(other.parts)))
	slices.Sort(parts)
	return slices.DeleteFunc(slices.Compact(parts),
		func(part string) bool { return f.parts[part] == other.parts[part] })
}
