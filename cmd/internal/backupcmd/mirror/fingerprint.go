package mirror

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/ringfence/ringfence/store/shard"
)

// fingerprint describes all that SQLite has read for the rows of a table. While the definition and
// these pages are the same, so are the rows, and a round skips the table.
//
// It is stored in the transaction that writes the rows, and whatever else changes them must remove
// it. Otherwise a database that is rewound would match it, and keep its later rows.
type fingerprint struct {
	slots bitmap
	count int    // of slots
	sum   uint64 // of the hashes of the definition and of each stored slot
}

// minSlots spares small tables a fingerprint: comparing their rows is as cheap.
const minSlots = 16

// slotOf numbers the two keys of each page, in their order: see package pagefile.
func slotOf(name []byte) (slot int, ok bool) {
	if len(name) != 5 || name[4] > 1 {
		return 0, false
	}
	return 2*int(binary.BigEndian.Uint32(name)) + int(name[4]), true
}

func (d *database) slotKey(slot int) []byte {
	key := binary.BigEndian.AppendUint32(shard.PagePrefix(d.id.Class, d.id.Key), uint32(slot/2))
	return append(key, byte(slot%2))
}

func newFingerprint(definition string) *fingerprint {
	return &fingerprint{sum: xxhash.Sum64String(definition)}
}

// add records a read. A key that is absent counts too, because it may appear.
func (f *fingerprint) add(name, value []byte, isStored bool) {
	slot, ok := slotOf(name)
	if !ok || f.slots.has(slot) {
		return
	}

	f.slots.add(slot)
	f.count++
	if isStored {
		var h xxhash.Digest
		h.ResetWithSeed(uint64(slot))
		_, _ = h.Write(value) // it never fails
		f.sum += h.Sum64()
	}
}

// isUnchanged reports whether the file has the rows of a table. If not, it removes the fingerprint.
func (d *database) isUnchanged(t *table, definition string) (bool, error) {
	v, err := d.file.queryRow(`SELECT slots, sum FROM _mirror_fingerprints
		WHERE table_name = ? AND object = ?`, t.name, d.shown.Key)
	if v == nil {
		return false, err
	}

	slots, _ := v[0].([]byte)
	now := newFingerprint(definition)
	if err := d.readSlots(slots, now); err != nil {
		return false, err
	}
	if !d.isStaged && int64(now.sum) == asInt(v[1]) {
		return true, nil
	}
	return false, d.removeFingerprint(t.name, d.shown.Key)
}

// readSlots adds the slots to f, with one scan for each run of them.
func (d *database) readSlots(slots bitmap, f *fingerprint) error {
	for end := 0; end < 8*len(slots); end++ {
		start := end
		for slots.has(end) {
			end++
		}
		if start == end {
			continue
		}

		err := d.reader.Scan(d.slotKey(start), d.slotKey(end), false, func(key, value []byte) bool {
			name, _ := shard.PageName(key)
			f.add(name, value, true)
			return true
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *database) storeFingerprint(t *table, f *fingerprint) error {
	if d.isStaged || f.count < minSlots {
		return nil
	}
	return d.file.exec(`INSERT INTO _mirror_fingerprints VALUES (?, ?, ?, ?)`,
		t.name, d.shown.Key, []byte(f.slots), int64(f.sum))
}

func (r *round) removeFingerprint(table, object string) error {
	return r.file.exec(`DELETE FROM _mirror_fingerprints WHERE table_name = ? AND object = ?`,
		table, object)
}
