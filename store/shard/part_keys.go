package shard

import (
	"bytes"
	"strings"
)

// An event whose writes do not fit in one batch first stores them as parts. Package
// actor/host/parts defines the protocol and the format of the names and values.

// PartKey returns a part's key: kind ‖ class ‖ 0 ‖ key ‖ 0 ‖ name. It is not a [MetaKey], so that a
// new owner can find all parts in a single range.
func PartKey(class, key string, name []byte) []byte {
	b := make([]byte, 0, len(class)+len(key)+3+len(name))
	return append(appendObject(b, kindPart, class, key), name...)
}

// ParsePartKey parses a [PartKey]. name aliases b.
func ParsePartKey(b []byte) (class, key string, name []byte, ok bool) {
	if len(b) == 0 || b[0] != kindPart {
		return "", "", nil, false
	}

	c, rest, _ := bytes.Cut(b[1:], []byte{0})
	k, name, ok := bytes.Cut(rest, []byte{0})
	return string(c), string(k), name, ok && len(c) > 0 && len(k) > 0
}

// A part's name begins with StageSize bytes identifying its event, followed by PartOfMessages if
// the part contains messages.
const (
	StageSize           = 8
	PartOfMessages byte = 2
)

// IsMessagePart reports whether the named part contains messages.
func IsMessagePart(part []byte) bool {
	return len(part) > StageSize && part[StageSize] == PartOfMessages
}

// PartRange returns the range containing every [PartKey].
func PartRange() (start, end []byte) { return []byte{kindPart}, []byte{kindPart + 1} }

// FoldPrefix begins an [ImportKey]'s value when the key marks committed parts rather than an
// import. An object with an ImportKey does not run, so it never runs half folded.
const FoldPrefix = "\x00fold"

// IsFold reports whether an [ImportKey]'s value marks committed parts.
func IsFold(value []byte) bool { return strings.HasPrefix(string(value), FoldPrefix) }
