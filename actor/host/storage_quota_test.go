package host

import (
	"encoding/binary"
	"testing"
)

// FuzzSize decodes the record of an object's size from any bytes, as a damaged disk may return
// them.
func FuzzSize(f *testing.F) {
	f.Add(binary.AppendUvarint(nil, 1<<40))
	f.Fuzz(func(t *testing.T, b []byte) {
		if n, ok := decodeSize(b); ok {
			if again, ok := decodeSize(binary.AppendUvarint(nil, uint64(n))); n < 0 || !ok ||
				again != n {
				t.Fatalf("%x was read as %d, and then as %d", b, n, again)
			}
		}
	})
}
