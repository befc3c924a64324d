package engine

import (
	"math/bits"
	"unicode/utf16"
	"unicode/utf8"
	"unsafe"

	lib "modernc.org/libquickjs"
)

// SharedText returns bytes as a string, without a copy. They must not change while it is in use.
func SharedText(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

func bytesOf(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

func isASCII(b []byte) bool {
	for ; len(b) >= 8; b = b[8:] {
		if little.Uint64(b)&0x8080808080808080 != 0 {
			return false
		}
	}
	for _, c := range b {
		if c >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// textToJS writes valid text straight into the engine's heap. The engine's own decoder, which needs
// a copy, gets the rest.
func (vm *VM) textToJS(s string) (out value) {
	switch {
	case s == "":
	case isASCII(bytesOf(s)):
		return vm.makeString(NewString{Len: len(s), Fill: func(data []byte) { copy(data, s) }})
	case utf8.ValidString(s):
		n, wide := countUnits(s)
		return vm.makeString(NewString{n, wide, func(data []byte) { putUnits(data, s, wide) }})
	}
	vm.withText(s, func(p uintptr) {
		out = lib.XJS_NewStringLen(vm.tls, vm.cx, p, lib.Tsize_t(len(s)))
	})
	return out
}

// countUnits returns the code units of valid UTF-8, and whether any is above 255.
func countUnits(s string) (n int, wide bool) {
	var all byte
	for _, c := range bytesOf(s) {
		n += int(unitsByByte[c] & 3)
		all |= unitsByByte[c]
	}
	return n, all >= 4
}

// unitsByByte has the code units of the character that a byte begins, plus 4 if they are wide.
var unitsByByte = func() (all [256]byte) {
	for c := range all {
		switch {
		case c >= 0xf0:
			all[c] = 4 + 2
		case c >= 0xc4:
			all[c] = 4 + 1
		case utf8.RuneStart(byte(c)):
			all[c] = 1
		}
	}
	return all
}()

func putUnits(data []byte, s string, wide bool) {
	at := 0
	for _, r := range s {
		if !wide {
			data[at] = byte(r)
			at++
			continue
		}
		if r > 0xffff {
			high, low := utf16.EncodeRune(r)
			little.PutUint16(data[at:], uint16(high))
			at, r = at+2, low
		}
		little.PutUint16(data[at:], uint16(r))
		at += 2
	}
}

// text converts any value to a string, as String does.
func (vm *VM) text(v value) string {
	if v.Ftag != lib.EJS_TAG_STRING {
		if v = lib.XJS_ToString(vm.tls, vm.cx, v); v.Ftag == lib.EJS_TAG_EXCEPTION {
			vm.ignoreException()
			return "a value that has no text"
		}
		defer vm.free(v)
	}
	return unitsAt(address(v)).toWTF8()
}

func (u Units) toWTF8() string {
	if !u.Wide && isASCII(u.Data) {
		return string(u.Data)
	}

	n := u.Len()
	size := n // a surrogate pair counts as two halves
	for i := range n {
		size += int(extraBytes[bits.Len16(uint16(u.At(i)))])
	}

	b, at := make([]byte, size), 0
	for i := 0; i < n; i++ {
		switch r := u.At(i); {
		case r < 0x80:
			b[at] = byte(r)
			at++
		case r < 0x800:
			b[at], b[at+1] = 0xc0|byte(r>>6), 0x80|byte(r)&0x3f
			at += 2
		case utf16.IsSurrogate(r) && i+1 < n && utf16.DecodeRune(r, u.At(i+1)) != utf8.RuneError:
			i++
			at += utf8.EncodeRune(b[at:], utf16.DecodeRune(r, u.At(i)))
		default:
			b[at], b[at+1], b[at+2] = 0xe0|byte(r>>12), 0x80|byte(r>>6)&0x3f, 0x80|byte(r)&0x3f
			at += 3
		}
	}
	return SharedText(b[:at])
}

// extraBytes has the bytes after the first that a code unit of so many bits takes in WTF-8.
var extraBytes = [17]byte{8: 1, 1, 1, 1, 2, 2, 2, 2, 2}
