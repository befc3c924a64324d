package msgpack

import (
	"encoding/binary"
	"errors"
	"math"
	"time"
)

// Errors for bytes that are not one valid value.
var (
	ErrTruncated = errors.New("the msgpack value ends too soon")
	ErrTrailing  = errors.New("bytes after the msgpack value")
	ErrBadType   = errors.New("a msgpack type is invalid or not allowed here")
)

// Kind is the type of a value.
type Kind uint8

const (
	Invalid Kind = iota
	Nil
	Bool
	Uint
	Int // in a signed format; it need not be negative
	Float
	String
	Bytes
	Array
	Map
	Ext
)

// format is what the first byte of a value says.
type format struct {
	kind  Kind
	width uint8 // how many bytes of length follow
	fixed uint8 // the part of the length that the first byte implies
}

var formats = func() [256]format {
	f := [256]format{
		0xc0: {Nil, 0, 0}, {Invalid, 0, 0}, {Bool, 0, 0}, {Bool, 0, 0},
		0xc4: {Bytes, 1, 0}, {Bytes, 2, 0}, {Bytes, 4, 0},
		0xc7: {Ext, 1, 1}, {Ext, 2, 1}, {Ext, 4, 1}, // an extension's type counts as payload
		0xca: {Float, 0, 4}, {Float, 0, 8},
		0xcc: {Uint, 0, 1}, {Uint, 0, 2}, {Uint, 0, 4}, {Uint, 0, 8},
		0xd0: {Int, 0, 1}, {Int, 0, 2}, {Int, 0, 4}, {Int, 0, 8},
		0xd4: {Ext, 0, 2}, {Ext, 0, 3}, {Ext, 0, 5}, {Ext, 0, 9}, {Ext, 0, 17},
		0xd9: {String, 1, 0}, {String, 2, 0}, {String, 4, 0},
		0xdc: {Array, 2, 0}, {Array, 4, 0}, {Map, 2, 0}, {Map, 4, 0},
	}
	for n := range uint8(128) {
		f[n], f[0xe0|n%32] = format{kind: Uint}, format{kind: Int}
		f[0x80|n%16], f[0x90|n%16] = format{Map, 0, n % 16}, format{Array, 0, n % 16}
		f[0xa0|n%32] = format{String, 0, n % 32}
	}
	return f
}()

// KindOf returns the kind of the value that begins with the byte c.
func KindOf(c byte) Kind { return formats[c].kind }

// Header describes the value at the beginning of a slice b.
type Header struct {
	Kind       Kind
	Start, End int // the payload is b[Start:End]; arrays and maps have none
	Items      int // how many nested values follow at End; two for each entry of a map
}

// Len returns the number of entries of a map, elements of an array, or bytes of any other payload.
func (h Header) Len() int {
	if h.Kind == Map {
		return h.Items / 2
	}
	return h.Items + h.End - h.Start
}

// ReadHeader reads the header at the beginning of b. It fails unless b has room for the payload,
// and a byte for each item. Callers slice and allocate by these numbers: without the check, five
// bytes could ask for gigabytes.
func ReadHeader(b []byte) (Header, error) {
	if len(b) == 0 {
		return Header{}, ErrTruncated
	}
	f := formats[b[0]]
	start := 1 + int(f.width)
	if f.kind == Invalid {
		return Header{}, ErrBadType
	} else if start > len(b) {
		return Header{}, ErrTruncated
	}
	n := uint64(f.fixed) + bigEndian(b[1:start])
	if f.kind == Map {
		n *= 2
	}
	if n > uint64(len(b)-start) {
		return Header{}, ErrTruncated
	}
	if f.kind == Array || f.kind == Map {
		return Header{f.kind, start, start, int(n)}, nil
	}
	return Header{f.kind, start, start + int(n), 0}, nil
}

func bigEndian(b []byte) (n uint64) {
	for _, c := range b {
		n = n<<8 | uint64(c)
	}
	return n
}

// The functions below take exactly one value, b[:h.End] for a header h.

// ReadUint reads a value of the kind Uint.
func ReadUint(b []byte) uint64 {
	if len(b) == 1 {
		return uint64(b[0])
	}
	return bigEndian(b[1:])
}

// ReadInt reads a value of the kind Int.
func ReadInt(b []byte) int64 {
	shift := 64 - 8*max(len(b)-1, 1) // extends the sign
	return int64(ReadUint(b)<<shift) >> shift
}

// ReadFloat reads a value of the kind Float.
func ReadFloat(b []byte) float64 {
	if len(b) == 5 {
		return float64(math.Float32frombits(uint32(ReadUint(b))))
	}
	return math.Float64frombits(ReadUint(b))
}

// ReadTime reads a value of any kind, and reports whether it is a timestamp. A year that time.Time
// cannot handle wraps, as it did when it was written.
func ReadTime(b []byte) (t time.Time, ok bool) {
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
	return t.UTC(), true
}
