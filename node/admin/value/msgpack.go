package value

import (
	"encoding/binary"
	"math"
	"time"
)

type kind uint8

const (
	scalar kind = iota // and extensions
	text
	binaryBytes
	list
	dict
)

// head is the header of a msgpack value.
type head struct {
	kind  kind
	code  byte
	size  int // of the head
	bytes int // of the payload after the head
	items int // of a list; entries of a map
}

// isWide reports whether the length is encoded in four bytes though fewer would do.
func (h head) isWide() bool {
	switch h.code {
	case 0xdb:
		return h.bytes < 1<<16
	case 0xdd, 0xdf:
		return h.items < 1<<16
	}
	return false
}

func readHead(b []byte) (h head, err error) {
	if len(b) == 0 {
		return h, errMalformed
	}
	c := b[0]
	h = head{code: c, size: 1}
	length := func(width int) int { // follows the code
		if len(b) < 1+width {
			return math.MaxInt32
		}
		h.size = 1 + width
		return int(bigEndian(b[1 : 1+width]))
	}
	switch {
	case c < 0x80 || c >= 0xe0 || c == 0xc0 || c == 0xc2 || c == 0xc3:
	case c < 0x90:
		h.kind, h.items = dict, int(c&15)
	case c < 0xa0:
		h.kind, h.items = list, int(c&15)
	case c < 0xc0:
		h.kind, h.bytes = text, int(c&31)
	case c == 0xc1:
		return h, errMalformed
	case c <= 0xc6:
		h.kind, h.bytes = binaryBytes, length(1<<(c-0xc4))
	case c <= 0xc9:
		h.bytes = length(1<<(c-0xc7)) + 1
	case c <= 0xcb:
		h.bytes = 4 << (c - 0xca)
	case c <= 0xd3:
		h.bytes = 1 << (c & 3)
	case c <= 0xd8:
		h.bytes = 1 + 1<<(c-0xd4)
	case c <= 0xdb:
		h.kind, h.bytes = text, length(1<<(c-0xd9))
	case c <= 0xdd:
		h.kind, h.items = list, length(2<<(c-0xdc))
	default:
		h.kind, h.items = dict, length(2<<(c-0xde))
	}
	if left := len(b) - h.size; h.bytes > left || h.items > left {
		return h, errMalformed
	}
	return h, nil
}

// appendHead appends the shortest head; n is the number of bytes, elements or entries.
func appendHead(b []byte, k kind, n int) []byte {
	short, most, codes := byte(0), 0, [3]byte{}
	switch k {
	case text:
		short, most, codes = 0xa0, 32, [3]byte{0xd9, 0xda, 0xdb}
	case binaryBytes:
		codes = [3]byte{0xc4, 0xc5, 0xc6}
	case list:
		short, most, codes = 0x90, 16, [3]byte{0, 0xdc, 0xdd}
	case dict:
		short, most, codes = 0x80, 16, [3]byte{0, 0xde, 0xdf}
	}
	switch {
	case n < most:
		return append(b, short|byte(n))
	case n < 1<<8 && codes[0] != 0:
		return append(b, codes[0], byte(n))
	case n < 1<<16:
		return binary.BigEndian.AppendUint16(append(b, codes[1]), uint16(n))
	}
	return binary.BigEndian.AppendUint32(append(b, codes[2]), uint32(n))
}

// widen gives a value the longest head.
func widen(b []byte) ([]byte, error) {
	h, err := readHead(b)
	code, n := byte(0), h.items
	switch h.kind {
	case text:
		code, n = 0xdb, h.bytes
	case list:
		code = 0xdd
	case dict:
		code = 0xdf
	default:
		err = errMalformed
	}
	if err != nil {
		return nil, err
	}
	out := binary.BigEndian.AppendUint32([]byte{code}, uint32(n))
	return append(out, b[h.size:]...), nil
}

func appendInt(b []byte, n int64) []byte {
	switch {
	case n >= 0:
		return appendUint(b, uint64(n))
	case n >= -1<<5:
		return append(b, byte(n))
	case n >= math.MinInt8:
		return append(b, 0xd0, byte(n))
	case n >= math.MinInt16:
		return binary.BigEndian.AppendUint16(append(b, 0xd1), uint16(n))
	case n >= math.MinInt32:
		return binary.BigEndian.AppendUint32(append(b, 0xd2), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(b, 0xd3), uint64(n))
}

func appendUint(b []byte, n uint64) []byte {
	switch {
	case n < 1<<7:
		return append(b, byte(n))
	case n < 1<<8:
		return append(b, 0xcc, byte(n))
	case n < 1<<16:
		return binary.BigEndian.AppendUint16(append(b, 0xcd), uint16(n))
	case n < 1<<32:
		return binary.BigEndian.AppendUint32(append(b, 0xce), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(b, 0xcf), n)
}

// readTime decodes a timestamp: an extension of type -1 with 4, 8 or 12 bytes.

func readTime(b []byte) (t time.Time, ok bool) {
	switch {
	case b[0] == 0xd6 && b[1] == 0xff:
		t = time.Unix(int64(binary.BigEndian.Uint32(b[2:])), 0)
	case b[0] == 0xd7 && b[1] == 0xff:
		n := binary.BigEndian.Uint64(b[2:])
		t = time.Unix(int64(n&(1<<34-1)), int64(n>>34))
	case b[0] == 0xc7 && b[1] == 12 && b[2] == 0xff:
		t = time.Unix(int64(binary.BigEndian.Uint64(b[7:])), int64(binary.BigEndian.Uint32(b[3:])))
	default:
		return t, false
	}
	t = t.UTC()
	return t, t.Year() >= 0 && t.Year() <= 9999
}

func appendTime(b []byte, t time.Time) []byte {
	sec, ns := uint64(t.Unix()), uint64(t.Nanosecond())
	switch {
	case sec>>34 != 0:
		b = binary.BigEndian.AppendUint32(append(b, 0xc7, 12, 0xff), uint32(ns))
		return binary.BigEndian.AppendUint64(b, sec)
	case ns == 0 && sec>>32 == 0:
		return binary.BigEndian.AppendUint32(append(b, 0xd6, 0xff), uint32(sec))
	}
	return binary.BigEndian.AppendUint64(append(b, 0xd7, 0xff), ns<<34|sec)
}
