package shard

import "strings"

// A stamp says who makes the following writes to the data of a Worker's object. A backup's log
// keeps stamps in order with those writes, so a rewind can select the objects that a version wrote.
//
// A stamp that puts the record MetaWriter also stays in the shard. Any other stamp deletes a key
// that begins with the record's and never exists, so it is only in the log and takes no space.

// Stamp is a decoded stamp. The zero value stands for the host, which acts for operators, retries
// alarms and removes expired objects.
type Stamp struct {
	Version string // of the Worker
	// Rewound is the restore point to which the preceding writes have put the object back.
	// Version is then the one that has asked for the rewind, or empty if an operator has.
	Rewound string
	// IsDeletion says that an operator has deleted the object with the preceding writes.
	IsDeletion bool
}

// The bytes that follow the record's key in a stamp that is only in the log.
const (
	byHost     = "h"
	byVersion  = "v"
	byRewind   = "r" // then the bookmark, a space and the version
	byDeletion = "d"
)

// WriterKey returns the key of the record with the version that last wrote an object.
func WriterKey(class, key string) []byte { return MetaKey(class, key, MetaWriter) }

func removeWriter(class, key, suffix string) Write {
	return Write{Key: append(WriterKey(class, key), suffix...), Delete: true}
}

// StampRewind returns the stamps that must follow all other writes of a rewind, in its last batch.
// Objects of Go classes get them too. A copy into another object does not. version has asked for
// the rewind, and is empty for an operator.
func StampRewind(class, key, bookmark, version string) []Write {
	rewound := removeWriter(class, key, byRewind+bookmark+" "+version)
	if version == "" {
		return []Write{rewound}
	}
	return []Write{{Key: WriterKey(class, key), Value: []byte(version)}, rewound}
}

// StampDeletion returns the stamp that follows an operator's deletion. The deletion's own writes do
// not show it: they resemble an expiry, and there are none if the object was empty.
func StampDeletion(class, key string) Write { return removeWriter(class, key, byDeletion) }

// ParseStamp returns the stamp that a write is, if any.
func ParseStamp(w *Write) (_ Stamp, ok bool) {
	record, rest, ok := splitRecord(w.Key)
	switch {
	case !ok || record != MetaWriter || w.IsRange():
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

// ChangesData reports whether w changes what an object's code can store: its storage, pages, alarm,
// schedules, index entries or expiry. Sockets, messages and idempotency keys do not count.
func ChangesData(w *Write) bool {
	record, _, ok := splitRecord(w.Key)
	return IsObjectKey(w.Key) || ok && (record == MetaExpiry || IsRecord(w.Key, Versioned))
}

// Stamper remembers the last stamp of an activation. The zero value knows none, so an activation
// stamps its first write without reading the record.
type Stamper uint8

const (
	stamped Stamper = iota + 1 // the record has the running version, and is the last stamp
	emptied                    // the object has stored nothing since it deleted all its data
)

// Covers reports whether a batch of the running version certainly needs no stamp.
func (s Stamper) Covers(batch []Write) bool {
	return s == stamped && (len(batch) == 0 || !batch[0].IsRange())
}

// Stamp returns the writes that must precede an object's batch, and the state after it. version is
// empty for a batch of the host. Only a deletion of all data removes the record, because nothing
// else shows without a read that the object is empty.
func (s Stamper) Stamp(class, key, version string, batch []Write) ([]Write, Stamper) {
	var changes, clears, stores, fills bool
	for i := range batch {
		w := &batch[i]
		record, _, _ := splitRecord(w.Key)
		isData := ChangesData(w) || record == MetaFolding && !w.Delete // the parts follow unstamped
		changes = changes || isData
		clears = clears || w.IsRange() && w.Key[0] == kindObject
		stores = stores || isData && !w.Delete
		fills = fills || IsObjectKey(w.Key) && !w.Delete
	}

	switch {
	case !changes:
		return nil, s
	case version == "" && fills: // an import or a rewind: the record describes other data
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
