package parts

import (
	"encoding/binary"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// The first bytes of short keys. Messages follow the object's data, so none leaves before that is
// folded. A nested activation sends none.
const (
	inStorage  byte = 0
	inPages    byte = 1
	inMessages      = shard.PartOfMessages
	inNested   byte = 3
)

// MessageKey returns the key that the record of a message has within a part. The messages of an
// event leave in the order of their places.
func MessageKey(id actor.ID, place uint64) []byte {
	return binary.BigEndian.AppendUint64(shard.MetaKey(id.Class, id.Key, shard.MetaMessages), place)
}

// AppendShortKey appends the short form of a key of an object's storage or pages, or of a
// MessageKey. It lacks the object's name, which may be long, and which a rewind into another object
// changes. The keys of a nested activation count as its root's, and so keep their path.
func AppendShortKey(b, key []byte) []byte {
	_, _, name, _ := shard.ParseObject(key)
	if shard.IsNestedRecord(key) {
		return append(append(b, inNested), name[1:]...)
	}
	if name, ok := shard.PageName(key); ok {
		return append(append(b, inPages), name...)
	}
	if shard.IsMessage(key) {
		return append(append(b, inMessages), name[1:]...)
	}
	return append(append(b, inStorage), name...)
}

// FullKey undoes AppendShortKey. id must not be nested.
func FullKey[T string | []byte](id actor.ID, short T) []byte {
	b := make([]byte, 0, len(id.Class)+len(id.Key)+3+len(short))
	switch short[0] {
	case inStorage:
		b = shard.AppendObjectPrefix(b, id.Class, id.Key)
	case inPages:
		b = shard.AppendPageKey(b, id.Class, id.Key, "")
	case inNested:
		b = append(b, shard.MetaKey(id.Class, id.Key, shard.MetaNested)...)
	default:
		b = append(b, shard.MetaKey(id.Class, id.Key, shard.MetaMessages)...)
	}
	return append(b, short[1:]...)
}
