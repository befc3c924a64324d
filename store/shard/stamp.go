package shard

import (
	"bytes"
	"strings"
)

// A stamp is a special write identifying the author of the subsequent writes to a Worker's object.
// The backup's log keeps stamps in order with those writes, so a rewind can select the objects that
// a given version wrote.
//
// A stamp that sets the MetaWriter record also persists in the shard. Every other stamp deletes a
// nonexistent key prefixed by that record's key, so it appears only in the log and takes no space.

// A Stamp is a decoded stamp. The zero value stands for the host, which acts for operators, retries
// alarms and removes expired objects.
type Stamp struct {
	Version string // the Worker's version
	// Rewound is the restore point to which the preceding writes rewound the object. Version is
	// then the version that requested the rewind, or empty if an operator did.
	Rewound string
	// IsDeletion is true if the preceding writes were an operator deleting the object.
	IsDeletion bool
}

// Suffixes appended to the record's key in log-only stamps.
const (
	byHost     = "h"
	byVersion  = "v"
	byRewind   = "r" // followed by the bookmark, a space and the version
	byDeletion = "d"
)

// WriterKey returns the key recording which version last wrote an object. A nested
// activation's writes count as its root's.
func WriterKey(class, key string) []byte { return MetaKey(class, RootKey(key), MetaWriter) }

func removeWriter(class, key, suffix string) Write {
	return Write{Key: append(WriterKey(class, key), suffix...), Delete: true}
}

// StampRewind returns the stamps that must follow all other writes in a rewind's last batch.
// version is the version that requested the rewind, or empty for an operator. Objects of Go classes
// are stamped too, but a copy into another object is not.
func StampRewind(class, key, bookmark, version string) []Write {
	rewound := removeWriter(class, key, byRewind+bookmark+" "+version)
	if version == "" {
		return []Write{rewound}
	}
	return []Write{{Key: WriterKey(class, key), Value: []byte(version)}, rewound}
}

// StampDeletion returns the stamp that follows an operator's deletion. The deletion cannot be
// recognized from its own writes, which look like an expiry and are absent if the object was empty.
func StampDeletion(class, key string) Write { return removeWriter(class, key, byDeletion) }

// ParseStamp decodes w as a stamp. ok is false if w is not one.
func ParseStamp(w *Write) (_ Stamp, ok bool) {
	record, rest, ok := splitRecord(w.Key)
	switch {
	case !ok || record != MetaWriter || w.IsRange() || IsNestedRecord(w.Key):
		return Stamp{}, false
	case len(rest) == 0:
		return Stamp{Version: string(w.Value)}, !w.Delete
	case string(rest[:1]) == byVersion:
		return Stamp{Version: string(rest[1:])}, true
	case string(rest[:1]) == byRewind:
		bookmark, version, _ := strings.Cut(string(rest[1:]), " ")
		return Stamp{Version: version, Rewound: bookmark}, true
	}
	return Stamp{IsDeletion: string(rest) == byDeletion}, true
}

// ChangesData reports whether w changes data that an object's code can store: its storage, pages,
// alarm, schedules, index entries or expiry. Sockets, messages and idempotency keys do not count.
func ChangesData(w *Write) bool {
	record, _, ok := splitRecord(w.Key)
	return IsObjectKey(w.Key) || ok && (record == MetaExpiry || IsRecord(w.Key, Versioned))
}

// A Stamper remembers an activation's last stamp. The zero value remembers none, so an activation
// stamps its first write without reading the record. Nested activations share their root's record,
// so they must also share its Stamper.
type Stamper uint8

const (
	stamped Stamper = iota + 1 // the last stamp set the record to the running version
	emptied                    // the object has stored nothing since deleting all its data
)

// Covers reports whether a batch written by the running version definitely needs no stamp.
func (s Stamper) Covers(batch []Write) bool {
	return s == stamped && (len(batch) == 0 || !batch[0].IsRange())
}

// Stamp returns the writes that must precede an object's batch, and the Stamper's next state.
// version is empty for the host's own batches. Only deleting all data removes the record, because
// nothing else shows that the object is empty without a read.
func (s Stamper) Stamp(class, key, version string, batch []Write) ([]Write, Stamper) {
	var changes, clears, stores, fills bool
	for i := range batch {
		w := &batch[i]
		record, _, _ := splitRecord(w.Key)
		isData := ChangesData(w) || record == MetaFolding && !w.Delete // parts follow unstamped
		changes = changes || isData
		clears = clears || w.IsRange() && w.Key[0] == kindObject && !isNestedStorage(w.Key)
		stores = stores || isData && !w.Delete
		fills = fills || IsObjectKey(w.Key) && !w.Delete
	}

	switch {
	case !changes:
		return nil, s
	case version == "" && fills: // an import or rewind replaces the data the record describes
		return []Write{removeWriter(class, key, ""), removeWriter(class, key, byHost)}, 0
	case version == "":
		return []Write{removeWriter(class, key, byHost)}, 0
	case !stores && (clears || s == emptied):
		return []Write{removeWriter(class, key, ""), removeWriter(class, key, byVersion+version)},
			emptied
	case s == stamped:
		return nil, s
	}
	return []Write{{Key: WriterKey(class, key), Value: []byte(version)}}, stamped
}

// isNestedStorage reports whether key is in the storage of a Worker's nested activation. Emptying
// that storage leaves the rest of the object.
func isNestedStorage(key []byte) bool {
	_, _, rest, _ := ParseObject(key)
	return bytes.HasPrefix(rest, []byte(NestedPrefix))
}
