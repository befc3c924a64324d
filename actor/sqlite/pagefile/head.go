package pagefile

import (
	"encoding/binary"
	"fmt"
)

// HeadKey is the key of the head, which changes with every change of the file. It has one byte, so
// that the host remembers the value: each transaction reads it first.
const HeadKey = "\x00"

const (
	formVersion = 1
	// SQLite compares the first 16 of these bytes of the file at the begin of each transaction. If
	// they differ from those that it knows, it forgets its cache. The last 4 count the changes of
	// the schema.
	countAt, countSize = 24, 20
	headSize           = 1 + 4 + countSize
)

// head is the value under HeadKey. See the package's comment.
type head struct {
	raw   []byte // nil: there is no file
	pages uint32
	count [countSize]byte
	first []byte // difference of page 1
}

// decodeHead reads the value under HeadKey. nil means that there is no file.
func decodeHead(raw []byte) (h head, err error) {
	if raw == nil {
		return h, nil
	}
	if len(raw) == 0 || raw[0] != formVersion {
		return h, fmt.Errorf("the object's database is stored in a form that this build does not "+
			"know (%.1x): update the node", raw)
	}
	if len(raw) < headSize {
		return h, fmt.Errorf("the head of the object's database is damaged: %x", raw)
	}
	h.raw, h.pages, h.first = raw, binary.BigEndian.Uint32(raw[1:]), raw[headSize:]
	copy(h.count[:], raw[5:])
	return h, nil
}

// SizeOf returns the size of a file with this head in bytes. It is 0 if there is no file.
func SizeOf(head []byte) int64 {
	if len(head) < headSize {
		return 0
	}
	return int64(binary.BigEndian.Uint32(head[1:])) * PageSize
}

func (h *head) encode() []byte {
	b := make([]byte, 0, headSize+len(h.first))
	b = binary.BigEndian.AppendUint32(append(b, formVersion), h.pages)
	return append(append(b, h.count[:]...), h.first...)
}
