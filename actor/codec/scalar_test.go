package codec

import (
	"bytes"
	"math"
	"reflect"
	"strings"
	"testing"

	"github.com/vmihailenco/msgpack/v5"
)

// TestScalarsAgainstTheLibrary checks that values written without the encoder are the same as with
// it.
func TestScalarsAgainstTheLibrary(t *testing.T) {
	values := []any{true, false, []byte(nil), 0, 1, -1, math.MinInt, math.MaxInt}
	for _, n := range []int{0, 1, 15, 16, 31, 32, 255, 256, 65_535, 65_536} {
		values = append(values, strings.Repeat("ü", n/2)+strings.Repeat("x", n%2), make([]byte, n),
			n, -n)
	}
	for _, v := range values {
		var want bytes.Buffer
		enc := msgpack.NewEncoder(&want)
		enc.UseCompactInts(true)
		if err := enc.Encode(v); err != nil {
			t.Fatal(err)
		}
		if got, err := Marshal(v); err != nil || !bytes.Equal(got, want.Bytes()) {
			t.Errorf("%.40v: % .20x, %v; the library: % .20x", v, got, err, want.Bytes())
		}
	}
}

// FuzzReadInto checks that values read without the decoder are the same as with it, in new and in
// used variables.
func FuzzReadInto(f *testing.F) {
	for _, b := range []string{"\x00", "\xff", "\xcc\x80", "\xcf\x80\x00\x00\x00\x00\x00\x00\x00",
		"\xd3\x80\x00\x00\x00\x00\x00\x00\x00", "\xc0", "\xc2", "\xc3", "\xc4\x00", "\xc4\x02ab",
		"\xc5\x00\x01a", "\xc6\x00\x00\x00\x01a", "\xa0", "\xa1a", "\xd9\x01a", "\xda\x00\x01a",
		"\xdb\x00\x00\x00\x01a", "\xa1", "\xd9", "\xc4\x05a"} {
		f.Add([]byte(b))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		fresh := func() []any {
			i := int64(9)
			n := 9
			s := "old"
			raw := []byte(nil)
			old := []byte("older")
			y := true
			return []any{&i, &n, &s, &raw, &old, &y}
		}
		got, want := fresh(), fresh()
		for i := range got {
			if !readInto(b, got[i]) {
				continue
			}
			if err := msgpack.Unmarshal(b, want[i]); err != nil ||
				!reflect.DeepEqual(got[i], want[i]) {
				t.Errorf("% x into a %T: %v, the library reads %v, %v", b, got[i],
					reflect.ValueOf(got[i]).Elem(), reflect.ValueOf(want[i]).Elem(), err)
			}
		}
	})
}
