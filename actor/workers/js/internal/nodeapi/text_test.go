package nodeapi

import (
	"encoding/binary"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// FuzzUTF8 holds the encoder against the library. A size that is too large would let JavaScript
// read bytes that encodeText has not written.
func FuzzUTF8(f *testing.F) {
	edges := []uint16{0, 0x7f, 0x80, 0x7ff, 0x800, 0xd7ff, 0xd800, 0xdbff, 0xdc00, 0xdfff, 0xe000}
	for _, a := range edges {
		for _, b := range edges {
			data, _ := binary.Append(nil, binary.LittleEndian, []uint16{a, b, a})
			f.Add(data, true)
			f.Add(data, false)
		}
	}
	f.Fuzz(func(t *testing.T, data []byte, wide bool) {
		text := engine.Units{Data: data, Wide: wide}
		units := make([]uint16, text.Len())
		for i := range units {
			units[i] = uint16(text.At(i))
		}
		want := string(utf16.Decode(units))
		if size := measureUTF8(text); size != len(want) {
			t.Errorf("%x has %d bytes, want %d", units, size, len(want))
		}

		for room := max(len(want)-16, 0); room <= len(want); room++ {
			fitting := want[:room]
			for !utf8.ValidString(fitting) {
				fitting = fitting[:len(fitting)-1]
			}
			to := make([]byte, room)
			read, n := writeUTF8(to, text)
			if string(to[:n]) != fitting || read != len(utf16.Encode([]rune(fitting))) {
				t.Errorf("%x: %d units gave %q, want %q", units, read, to[:n], fitting)
			}
		}
	})
}
