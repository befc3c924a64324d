package pagefile

import (
	"encoding/binary"
	"fmt"
)

// HeadKey is the key of the head, which changes with every change of the file. It has one byte, so
// that the host remembers the value: each transaction reads it first.
const HeadKey = "\x00"

// StepsKey is the key of the record of the schema steps that the database has had.
const StepsKey = "\x01"

// The first byte of the head is formFirst with any of the other bits.
const (
	formFirst      = 1
	formShortTimes = 2
	formStaged     = 4
	formBits       = formFirst | formShortTimes | formStaged
)

const (
	// SQLite compares the first 16 of these bytes of the file at the begin of each transaction. If
	// they differ from those that it knows, it forgets its cache. The last 4 count the changes of
	// the schema.
	countAt, countSize = 24, 20
	headSize           = 1 + 4 + countSize
	stageSize          = 3 * 4
)

// head is the value under HeadKey. See the package's comment.
type head struct {
	raw        []byte // nil: there is no file
	shortTimes bool
	pages      uint32
	count      [countSize]byte
	stage      stage
	first      []byte // difference of page 1
}

// decodeHead reads the value under HeadKey. nil means that there is no file.
func decodeHead(raw []byte) (h head, err error) {
	if raw == nil {
		return h, nil
	}
	if len(raw) == 0 || raw[0]&formFirst == 0 || raw[0]&^formBits != 0 {
		return h, fmt.Errorf("the object's database is stored in a form that this build does not "+
			"know (%.1x): update the node", raw)
	}
	staged := raw[0]&formStaged != 0
	if len(raw) < headSize || staged && len(raw) < headSize+stageSize {
		return h, fmt.Errorf("the head of the object's database is damaged: %x", raw)
	}
	h.raw, h.pages, h.first = raw, binary.BigEndian.Uint32(raw[1:]), raw[headSize:]
	h.shortTimes = ShortTimes(raw)
	copy(h.count[:], raw[5:])
	b := h.first
	if staged {
		h.stage = stage{binary.BigEndian.Uint32(b), binary.BigEndian.Uint32(b[4:]),
			binary.BigEndian.Uint32(b[8:])}
		h.first = b[stageSize:]
	}
	return h, nil
}

// SizeOf returns the size of a file with this head in bytes. It is 0 if there is no file.
func SizeOf(head []byte) int64 {
	if len(head) < headSize {
		return 0
	}
	return int64(binary.BigEndian.Uint32(head[1:])) * PageSize
}

// ShortTimes reports whether the database with this head stores times as SQLite writes them. Every
// new File does.
func ShortTimes(head []byte) bool { return len(head) > 0 && head[0]&formShortTimes != 0 }

func (h *head) encode() []byte {
	b := make([]byte, 0, headSize+stageSize+len(h.first))
	b = append(binary.BigEndian.AppendUint32(append(b, formFirst), h.pages), h.count[:]...)
	if h.shortTimes {
		b[0] |= formShortTimes
	}
	if h.stage.name != 0 {
		b[0] |= formStaged
		for _, v := range [...]uint32{h.stage.name, h.stage.folded, h.stage.extent} {
			b = binary.BigEndian.AppendUint32(b, v)
		}
	}
	return append(b, h.first...)
}
