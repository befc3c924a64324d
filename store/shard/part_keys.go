package shard

import (
	"bytes"
	"strings"
)

// An event that writes more than a batch stores its writes as parts first. Package actor/host/parts
// has the protocol, and the form of names and values.

// PartKey returns the key of a part: kind ‖ class ‖ 0 ‖ key ‖ 0 ‖ name. It is not a MetaKey: a new
// owner finds all parts in one range.
func PartKey(class, key string, name []byte) []byte {
	b := make([]byte, 0, len(class)+len(key)+3+len(name))
	return append(appendObject(b, kindPart, class, key), name...)
}

// ParsePartKey returns what PartKey was given. name aliases b.
func ParsePartKey(b []byte) (class, key string, name []byte, ok bool) {
	if len(b) == 0 || b[0] != kindPart {
		return "", "", nil, false
	}

	c, rest, _ := bytes.Cut(b[1:], []byte{0})
	k, name, ok := bytes.Cut(rest, []byte{0})
	return string(c), string(k), name, ok && len(c) > 0 && len(k) > 0
}

// The name of a part begins with StageSize bytes that name its event. PartOfMessages follows them
// if the part has messages.
const (
	StageSize           = 8
	PartOfMessages byte = 2
)

// IsMessagePart reports whether the part with a name has messages.
func IsMessagePart(part []byte) bool {
	return len(part) > StageSize && part[StageSize] == PartOfMessages
}

// PartRange returns the range of the keys that PartKey makes.
func PartRange() (start, end []byte) { return []byte{kindPart}, []byte{kindPart + 1} }

// FoldPrefix begins the value of an ImportKey that stands for committed parts, not for an import.
// No object with that key runs, so none runs half folded.
const FoldPrefix = "\x00fold"

// IsFold reports whether the value of an ImportKey stands for committed parts.
func IsFold(value []byte) bool { return strings.HasPrefix(string(value), FoldPrefix) }
