package engine

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"
)

// FuzzUTF8 holds the encoder against the library. A size that is too large would let JavaScript
// read bytes that have not been written.
func FuzzUTF8(f *testing.F) {
	edges := []uint16{0, 0x7f, 0x80, 0x7ff, 0x800, 0xd7ff, 0xd800, 0xdbff, 0xdc00, 0xdfff, 0xe000}
	for _, a := range edges {
		for _, b := range edges {
			data, _ := binary.Append(nil, binary.LittleEndian, []uint16{a, b, a})
			f.Add(data, true)
			f.Add(data, false)
		}
	}
	for i := range 20 {
		f.Add([]byte(strings.Repeat("a", i)+"\xe9\xff\x80\xe9\xe9\xe9\xe9\xe9 sells tea"), false)
		f.Add([]byte("\xe9"+strings.Repeat("a", i)+"\xe9b\xe9cdefghijklmnop"), false)
	}
	f.Fuzz(func(t *testing.T, data []byte, wide bool) {
		text := Units{Data: data, Wide: wide}
		units := make([]uint16, text.Len())
		for i := range units {
			units[i] = uint16(text.At(i))
		}
		wideUnits, _ := binary.Append(nil, binary.LittleEndian, units)
		want := string(utf16.Decode(units))
		if size := text.MeasureUTF8(); size != len(want) {
			t.Errorf("%x has %d bytes, want %d", units, size, len(want))
		}
		if got := text.toWTF8(); utf8.ValidString(got) && got != want ||
			!bytes.Equal(appendUnits(nil, got)[headSize:], wideUnits) {
			t.Errorf("%x is %q in WTF-8", units, got)
		}

		for room := max(len(want)-32, 0); room <= len(want)+16; room++ {
			fitting := want[:min(room, len(want))]
			for !utf8.ValidString(fitting) {
				fitting = fitting[:len(fitting)-1]
			}
			to := make([]byte, room)
			read, n := text.WriteUTF8(to)
			if string(to[:n]) != fitting || read != len(utf16.Encode([]rune(fitting))) {
				t.Errorf("%x: %d units gave %q, want %q", units, read, to[:n], fitting)
			}
			if bytes.Count(to[n:], []byte{0}) != room-n {
				t.Errorf("%x: wrote %q after the end", units, to[n:])
			}
		}
	})
}
