package codec

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// This file reads and writes msgpack: https://github.com/msgpack/msgpack/blob/master/spec.md. Each
// value is written in its shortest form, except where a longer form is a mark: see appendMarked for
// times, and jsonMethods.encode for lists and maps.

// appendInt appends an int64 in its shortest form.
func appendInt(b []byte, n int64) []byte {
	switch {
	case n >= 0 && n < 1<<7, n < 0 && n >= -1<<5:
		return append(b, byte(n))
	case n >= 0 && n < 1<<8:
		return append(b, 0xcc, byte(n))
	case n >= 0 && n < 1<<16:
		return append(b, 0xcd, byte(n>>8), byte(n))
	case n >= 0 && n < 1<<32:
		return append(b, 0xce, byte(n>>24), byte(n>>16), byte(n>>8), byte(n))
	case n >= 0:
		return appendUint64(append(b, 0xcf), uint64(n))
	case n >= -1<<7:
		return append(b, 0xd0, byte(n))
	case n >= -1<<15:
		return append(b, 0xd1, byte(n>>8), byte(n))
	case n >= -1<<31:
		return append(b, 0xd2, byte(n>>24), byte(n>>16), byte(n>>8), byte(n))
	}
	return appendUint64(append(b, 0xd3), uint64(n))
}

func appendUint64(b []byte, n uint64) []byte {
	return append(b, byte(n>>56), byte(n>>48), byte(n>>40), byte(n>>32), byte(n>>24), byte(n>>16),
		byte(n>>8), byte(n))
}

// appendUint appends a uint64 in its shortest form. For numbers that both can hold, it appends the
// same bytes as appendInt.
func appendUint(b []byte, n uint64) []byte {
	if int64(n) >= 0 {
		return appendInt(b, int64(n))
	}
	return appendUint64(append(b, 0xcf), n)
}

func appendString(b []byte, s string) []byte {
	if len(s) < 32 {
		return append(append(b, 0xa0|byte(len(s))), s...)
	}
	return append(appendLength(b, 0xd9, len(s)), s...)
}

func appendBytes(b, raw []byte) []byte {
	if raw == nil {
		return append(b, 0xc0)
	}
	return append(appendLength(b, 0xc4, len(raw)), raw...)
}

// appendLength appends the length of a string or of bytes. code is the one for a length of one
// byte. Those for two and four bytes follow it.
func appendLength(b []byte, code byte, n int) []byte {
	switch {
	case n < 1<<8:
		return append(b, code, byte(n))
	case n < 1<<16:
		return append(b, code+1, byte(n>>8), byte(n))
	}
	return append(b, code+2, byte(n>>24), byte(n>>16), byte(n>>8), byte(n))
}

func appendListLen(b []byte, n int) []byte {
	if n < 16 {
		return append(b, 0x90|byte(n))
	}
	return appendLen(b, 0xdc, n)
}

func appendMapLen(b []byte, n int) []byte {
	if n < 16 {
		return append(b, 0x80|byte(n))
	}
	return appendLen(b, 0xde, n)
}

// appendLen appends a length of two bytes after code, or of four bytes after the next code.
func appendLen(b []byte, code byte, n int) []byte {
	if n < 1<<16 {
		return append(b, code, byte(n>>8), byte(n))
	}
	return append(b, code+1, byte(n>>24), byte(n>>16), byte(n>>8), byte(n))
}

// readInt reads b if it is exactly one integer as appendInt writes it. The decoder reads everything
// else.
func readInt(b []byte) (int64, bool) {
	if len(b) == 1 && (b[0] < 0x80 || b[0] >= 0xe0) {
		return int64(int8(b[0])), true
	}
	if len(b) < 2 {
		return 0, false
	}
	// 0xcc … 0xcf are unsigned, 0xd0 … 0xd3 signed, of 1, 2, 4 and 8 bytes.
	width := 1 << (b[0] & 3)
	if b[0] < 0xcc || b[0] > 0xd3 || len(b) != 1+width {
		return 0, false
	}
	var u uint64
	for _, c := range b[1:] {
		u = u<<8 | uint64(c)
	}
	if b[0] >= 0xd0 { // signed: extend
		shift := 64 - 8*width
		return int64(u<<shift) >> shift, true
	}
	return int64(u), int64(u) >= 0
}

// readBlob returns the string (code 0xd9) or bytes (0xc4) if b is exactly one of them.
func readBlob(b []byte, code byte) ([]byte, bool) {
	if len(b) == 0 {
		return nil, false
	}
	head, n := 0, uint64(0)
	switch c := b[0]; {
	case code == 0xd9 && c&0xe0 == 0xa0:
		head, n = 1, uint64(c&0x1f)
	case c == code && len(b) >= 2:
		head, n = 2, uint64(b[1])
	case c == code+1 && len(b) >= 3:
		head, n = 3, uint64(binary.BigEndian.Uint16(b[1:]))
	case c == code+2 && len(b) >= 5:
		head, n = 5, uint64(binary.BigEndian.Uint32(b[1:]))
	default:
		return nil, false
	}
	return b[head:], uint64(len(b)-head) == n
}

var errEndsTooSoon = errors.New("it ends too soon")

// wellFormed checks that b is one msgpack value.
func wellFormed(b []byte) error {
	rest, err := after(b)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%d bytes after the value", len(rest))
	}
	return err
}

// after returns what follows the first value in b.
func after(b []byte) (rest []byte, err error) {
	var left [maxNesting + 1]uint64 // values still to come at each depth
	left[0] = 1
	for depth := 0; ; {
		for left[depth] == 0 {
			if depth == 0 {
				return b, nil
			}
			depth--
		}
		left[depth]--
		items, size, err := head(b)
		switch {
		case err != nil:
			return nil, err
		case size > uint64(len(b)) || items > uint64(len(b))-size: // each item takes at least a byte
			return nil, errEndsTooSoon
		}
		if b = b[size:]; items == 0 {
			if depth == 0 { // true for most values
				return b, nil
			}
			continue
		}
		if depth == maxNesting {
			return nil, fmt.Errorf("it is nested deeper than %d", maxNesting)
		}
		depth++
		left[depth] = items
	}
}

// head reads the head of one value. items is how many values are nested in it, and size how many
// bytes it takes without them.
func head(b []byte) (items, size uint64, err error) {
	if len(b) == 0 {
		return 0, 0, errEndsTooSoon
	}
	c := b[0]
	switch {
	case c < 0x80 || c >= 0xe0:
		return 0, 1, nil
	case c < 0x90:
		return 2 * uint64(c&15), 1, nil
	case c < 0xa0:
		return uint64(c & 15), 1, nil
	case c < 0xc0:
		return 0, 1 + uint64(c&31), nil
	case c == 0xc1:
		return 0, 0, errors.New("it has a byte 0xc1, which means nothing")
	case c < 0xc4:
		return 0, 1, nil
	}
	l := lengths[c-0xc4]
	if len(b) <= l.width {
		return 0, 0, errEndsTooSoon
	}
	var wide [8]byte
	copy(wide[8-l.width:], b[1:1+l.width])
	n := binary.BigEndian.Uint64(wide[:])
	return n * l.items, 1 + uint64(l.width) + n*l.bytes + l.more, nil
}

// lengths describes the values that begin with the bytes 0xc4 to 0xdf: how many bytes the length
// has, whether it counts nested values or bytes, and how many other bytes there are.
var lengths = [...]struct {
	width              int
	items, bytes, more uint64
}{
	{1, 0, 1, 0}, {2, 0, 1, 0}, {4, 0, 1, 0}, // binary
	{1, 0, 1, 1}, {2, 0, 1, 1}, {4, 0, 1, 1}, // extensions, with their type
	{0, 0, 0, 4}, {0, 0, 0, 8}, // floats
	{0, 0, 0, 1}, {0, 0, 0, 2}, {0, 0, 0, 4}, {0, 0, 0, 8}, // unsigned
	{0, 0, 0, 1}, {0, 0, 0, 2}, {0, 0, 0, 4}, {0, 0, 0, 8}, // signed
	// Extensions of fixed size.
	{0, 0, 0, 2}, {0, 0, 0, 3}, {0, 0, 0, 5}, {0, 0, 0, 9}, {0, 0, 0, 17},
	{1, 0, 1, 0}, {2, 0, 1, 0}, {4, 0, 1, 0}, // strings
	{2, 1, 0, 0}, {4, 1, 0, 0}, // arrays
	{2, 2, 0, 0}, {4, 2, 0, 0}, // maps
}
