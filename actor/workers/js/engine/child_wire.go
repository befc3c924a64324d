package engine

import (
	"encoding/binary"
	"math"
	"reflect"
	"unicode/utf16"
	"unicode/utf8"
)

// The tags of the values in a frame; internal/v8/child/frames.js has the same list. This is not a
// data format, since both ends come from one binary.
const (
	tagNull = iota
	tagFalse
	tagTrue
	tagNumber
	tagText
	tagUnits // UTF-16, for text with half of a surrogate pair
	tagBytes
	tagList
	tagObject
	tagNative
	tagUndefined
	tagDate // followed by a number
)

// headSize is the bytes before the content of a frame: its size, and its kind.
const headSize = 5

var little = binary.LittleEndian

func appendHead(b []byte, tag byte, n int) []byte {
	return little.AppendUint32(append(b, tag), uint32(n))
}

func appendNumber(b []byte, f float64) []byte {
	return little.AppendUint64(append(b, tagNumber), math.Float64bits(f))
}

func (vm *VM) appendList(b []byte, tag byte, list []any) []byte {
	b = appendHead(b, tag, len(list))
	for _, v := range list {
		b = vm.appendValue(b, v)
	}
	return b
}

func (vm *VM) appendValue(b []byte, v any) []byte {
	switch v := v.(type) {
	case nil:
		return append(b, tagNull)
	case bool:
		if v {
			return append(b, tagTrue)
		}
		return append(b, tagFalse)
	case int:
		return appendNumber(b, float64(v))
	case int64:
		return appendNumber(b, float64(v))
	case float64:
		return appendNumber(b, v)
	case string:
		if !utf8.ValidString(v) {
			return appendUnits(b, v)
		}
		return append(appendHead(b, tagText, len(v)), v...)
	case []byte:
		return append(appendHead(b, tagBytes, len(v)), v...)
	case []any:
		return vm.appendList(b, tagList, v)
	case Array:
		return vm.appendList(b, tagList, v)
	case Args:
		return vm.appendList(b, tagList, v)
	case Undefined:
		return append(b, tagUndefined)
	case Date:
		return appendNumber(append(b, tagDate), float64(v))
	case Object:
		return vm.appendList(b, tagObject, v)
	case *Native:
		if vm.served {
			return appendProxy(b, v)
		}
		return appendHead(b, tagNative, int(v.key))
	}
	panic("a " + reflect.TypeOf(v).String() + " cannot cross into JavaScript")
}

// appendUnits appends WTF-8 as UTF-16. Other invalid bytes become U+FFFD.
func appendUnits(b []byte, s string) []byte {
	var units []uint16
	for len(s) > 0 {
		if len(s) >= 3 && s[0] == 0xed && s[1]&0xe0 == 0xa0 && s[2]&0xc0 == 0x80 {
			units, s = append(units, 0xd000|uint16(s[1]&0x3f)<<6|uint16(s[2]&0x3f)), s[3:]
		} else {
			r, n := utf8.DecodeRuneInString(s)
			units, s = utf16.AppendRune(units, r), s[n:]
		}
	}
	b = appendHead(b, tagUnits, 2*len(units))
	for _, u := range units {
		b = little.AppendUint16(b, u)
	}
	return b
}

// decoder reads the content of a frame. It panics if that is malformed, which breaks the VM.
type decoder struct {
	natives map[uintptr]*Native
	rest    []byte
	room    int // for the elements of lists, which take more bytes in Go than in the frame

	// fromNode allows plain data, which no Func expects, and makes a proxy for each native.
	fromNode *server
}

func (d *decoder) take(n int) (b []byte) {
	if n > len(d.rest) {
		panic(errMalformed)
	}
	b, d.rest = d.rest[:n], d.rest[n:]
	return b
}

func (d *decoder) readValue(depth int) any {
	tag := d.take(1)[0]
	switch tag {
	case tagNull:
		return nil
	case tagFalse, tagTrue:
		return tag == tagTrue
	case tagNumber:
		return math.Float64frombits(little.Uint64(d.take(8)))
	}
	switch {
	case d.fromNode == nil:
	case tag == tagUndefined:
		return Undefined{}
	case tag == tagDate:
		return Date(d.readValue(depth).(float64))
	case tag == tagObject:
		return Object(d.readList(int(little.Uint32(d.take(4))), depth))
	case tag == tagNative:
		return d.fromNode.newProxy(little.Uint32(d.take(4)))
	}

	switch n := int(little.Uint32(d.take(4))); {
	case tag == tagText:
		if text := d.take(n); utf8.Valid(text) {
			return string(text)
		}
	case tag == tagUnits && n%2 == 0:
		return Units{d.take(n), true}.toWTF8()
	case tag == tagBytes:
		return append([]byte{}, d.take(n)...)
	case tag == tagNative:
		return d.natives[uintptr(n)]
	case tag == tagList && n <= len(d.rest) && depth < deepest+frameLevels:
		return d.readList(n, depth)
	}
	panic(errMalformed)
}

// frameLevels is how many lists of a frame surround an argument.
const frameLevels = 2

func (d *decoder) readList(n, depth int) []any {
	if d.room -= n * valueSize; d.room < 0 {
		panic(ErrMemory)
	}
	list := make([]any, n)
	for i := range list {
		list[i] = d.readValue(depth + 1)
	}
	return list
}
