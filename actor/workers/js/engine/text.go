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

const highBits = 0x8080808080808080

// IsASCII reports whether all bytes are below 128.
func IsASCII(b []byte) bool {
	for ; len(b) >= 8; b = b[8:] {
		if little.Uint64(b)&highBits != 0 {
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
	case IsASCII(bytesOf(s)):
		return vm.makeString(NewString{Len: len(s), Fill: func(data []byte) { copy(data, s) }})
	case utf8.ValidString(s):
		return vm.makeString(DecodeUTF8(s))
	}
	vm.withText(s, func(p uintptr) {
		out = lib.XJS_NewStringLen(vm.tls, vm.cx, p, lib.Tsize_t(len(s)))
	})
	return out
}

// DecodeUTF8 returns the string for valid UTF-8.
func DecodeUTF8(s string) NewString {
	n, wide := countUnits(s)
	return NewString{n, wide, func(data []byte) { putUnits(data, s, wide) }}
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
	if !u.Wide && IsASCII(u.Data) {
		return string(u.Data)
	}
	b := make([]byte, u.MeasureUTF8())
	u.encode(b, true)
	return SharedText(b)
}

// MeasureUTF8 returns the bytes that WriteUTF8 needs for all units.
func (u Units) MeasureUTF8() int {
	size, b := u.Len(), u.Data
	if !u.Wide {
		for ; len(b) >= 8; b = b[8:] {
			size += bits.OnesCount64(little.Uint64(b) & highBits)
		}
		for _, c := range b {
			size += int(c >> 7)
		}
		return size
	}

	for ; len(b) >= 2; b = b[2:] {
		switch unit := little.Uint16(b); {
		case unit < utf8.RuneSelf:
		case unit < 0x800:
			size++
		case isPair(b):
			size += 2
			b = b[2:]
		default:
			size += 2
		}
	}
	return size
}

// isPair reports whether wide units begin with a surrogate pair.
func isPair(b []byte) bool {
	return len(b) >= 4 && little.Uint32(b)&0xfc00fc00 == 0xdc00d800
}

// WriteUTF8 writes the whole characters that fit, and counts their units and bytes. It leaves the
// rest of to unchanged. Half of a surrogate pair becomes U+FFFD.
func (u Units) WriteUTF8(to []byte) (read, n int) { return u.encode(to, false) }

func (u Units) encode(to []byte, keepsHalves bool) (read, n int) {
	if !u.Wide {
		return encodeNarrow(to, u.Data)
	}

	// The library's functions are not inlined, and would take twice as long.
	b := u.Data
	for ; len(b) >= 2; b = b[2:] {
		switch r, room := rune(little.Uint16(b)), len(to)-n; {
		case r < utf8.RuneSelf && room >= 1:
			to[n] = byte(r)
			n++
		case r < 0x800 && room >= 2:
			to[n], to[n+1] = 0xc0|byte(r>>6), 0x80|byte(r)&0x3f
			n += 2
		case room < 3 || room < 4 && isPair(b):
			return u.Len() - len(b)/2, n
		case isPair(b):
			b = b[2:]
			n += utf8.EncodeRune(to[n:], utf16.DecodeRune(r, rune(little.Uint16(b))))
		default:
			if utf16.IsSurrogate(r) && !keepsHalves {
				r = utf8.RuneError
			}
			to[n], to[n+1], to[n+2] = 0xe0|byte(r>>12), 0x80|byte(r>>6)&0x3f, 0x80|byte(r)&0x3f
			n += 3
		}
	}
	return u.Len(), n
}

func encodeNarrow(to, text []byte) (read, n int) {
	if IsASCII(text[:min(len(text), len(to))]) {
		n = copy(to, text)
		return n, n
	}

	for read < len(text) {
		// All eight units fit, so what is copied beyond their leading ASCII will be overwritten.
		if len(text)-read >= 8 && len(to)-n >= 16 {
			word := little.Uint64(text[read:])
			little.PutUint64(to[n:], word)
			if word&highBits == 0 {
				read, n = read+8, n+8
				continue
			}
			ascii := bits.TrailingZeros64(word&highBits) / 8
			read, n = read+ascii, n+ascii
		}

		switch c, room := text[read], len(to)-n; {
		case c < utf8.RuneSelf && room >= 1:
			to[n] = c
			n++
		case room >= 2:
			to[n], to[n+1] = 0xc0|c>>6, 0x80|c&0x3f
			n += 2
		default:
			return read, n
		}
		read++
	}
	return read, n
}
