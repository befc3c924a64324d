package mirror

import (
	"bytes"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/store/shard"
)

// touch is the set of an object's parts that must be copied again. Notes store it.
type touch byte

const (
	touchRow      touch = 1 << iota // its row in _objects
	touchReceipts                   // the messages to it
	touchMessages                   // the messages from it
	touchDatabase
	touchStorage // all of its keys, and all of its facets
	// The notes of these have names. They are the highest, so that those many notes come last.
	touchKeys  // single keys of its storage, or of a facet's
	touchFacet // the database of a facet

	touchWhole = touchKeys - 1
)

// isWideHold reports whether a key is the hold of a class or of a shard.
func isWideHold(key []byte) bool {
	_, object, ok := shard.ParseHoldKey(key)
	return ok && object == ""
}

// selectWrite returns the write that the state needs in place of w, if any. It refuses what a
// restore would refuse.
func (c classes) selectWrite(w shard.Write) (_ shard.Write, wanted bool, _ error) {
	if isWideHold(w.Key) && !w.IsRange() {
		return w, true, nil
	}
	w, class, _, err := restore.Route(w, false)
	if class == "" {
		return w, false, err
	}

	if names, ok := selectNames(w); ok {
		return names, true, nil
	}

	_, _, name, ofObject := shard.ParseObject(w.Key)
	switch {
	case w.IsRange():
		return w, c.has(class) || !shard.IsObjectKey(w.Key), nil
	case shard.IsRecord(w.Key, shard.Post) && !shard.IsMessage(w.Key):
		return w, true, nil // any class may receive the messages of a mirrored one
	case !c.has(class):
		return w, false, nil
	case shard.IsObjectKey(w.Key):
		return w, !isLedger(class, name), nil
	case ofObject && len(name) > 0 && name[0] == shard.MetaHashes:
		return w, false, nil
	case ofObject && len(name) > 0 && name[0] == shard.MetaReply:
		w.Value = nil // only its existence matters
		return w, !shard.IsAutomaticRecord(name), nil
	}

	if _, _, _, part, ok := shard.ParseDueKey(w.Key); ok {
		return w, part == work.PartExpiry, nil
	}
	_, _, _, _, isIndex := shard.ParseIndexKey(w.Key)
	return w, !isIndex && !shard.IsPostKey(w.Key), nil
}

// findTouch returns what a selected write changes in the file. name is the key for touchKeys, and
// the path for touchFacet.
func findTouch(w *shard.Write) (id actor.ID, t touch, name []byte) {
	if class, key, ok := shard.ParseImportKey(w.Key); ok {
		return actor.ID{Class: class, Key: key}, touchWhole, nil
	}
	if class, key, ok := shard.ParseRewindKey(w.Key); ok {
		return actor.ID{Class: class, Key: key}, touchWhole, nil
	}
	if class, key, ok := shard.ParseHoldKey(w.Key); ok {
		// A held object does not expire, and a held copy is left out.
		return actor.ID{Class: class, Key: key}, touchRow | touchMessages, nil
	}

	class, key, name, ok := shard.ParseObject(w.Key)
	if !ok {
		return id, 0, nil // parts count from their commit on, which writes an ImportKey
	}
	id = actor.ID{Class: string(class), Key: string(key)}
	switch _, isPage := shard.PageName(w.Key); {
	case w.IsRange() && coversFacets(id, w):
		return id, findRecordTouch(id, w) | touchStorage, nil
	case isPage && shard.IsNestedRecord(w.Key):
		return id, touchFacet, name[:shard.NestingLen(name)]
	case isPage || !shard.IsObjectKey(w.Key):
		return id, findRecordTouch(id, w), nil
	case w.IsRange():
		return id, touchStorage, nil
	}
	return id, touchKeys, name
}

// coversFacets reports whether a range has records of an object's facets.
func coversFacets(id actor.ID, w *shard.Write) bool {
	_, in := shard.NestedRanges(id.Class, id.Key)
	return bytes.Compare(w.Key, in.End) < 0 && bytes.Compare(in.Start, w.End) < 0
}

// findRecordTouch is findTouch for the host's records. An alarm or an idempotency key must not
// make a round copy a large database.
func findRecordTouch(id actor.ID, w *shard.Write) (t touch) {
	covers := func(record byte) bool {
		in := shard.PrefixRange(shard.MetaKey(id.Class, id.Key, record))
		if w.IsRange() {
			return bytes.Compare(w.Key, in.End) < 0 && bytes.Compare(in.Start, w.End) < 0
		}
		return bytes.HasPrefix(w.Key, in.Start)
	}

	name, isPage := shard.PageName(w.Key)
	if isPage && strings.HasPrefix(string(name), shard.Scratch) {
		return 0 // staged pages count from the write of the head on
	}
	if covers(shard.MetaPages) && string(name) != pagefile.StepsKey {
		t |= touchDatabase
	}
	if covers(shard.MetaMessages) {
		t |= touchMessages
	}
	if covers(shard.MetaReceipts) {
		t |= touchReceipts
	}
	return t | touchRow
}
