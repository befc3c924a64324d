package charset

import (
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

func FuzzChunksDecodeAsTheWhole(f *testing.F) {
	for cut := range uint(20) {
		f.Add([]byte("\x1b$BF|\x1b(\x94\x39\xfc\x36\x8f\xb0\xa1\xd8\xd8\xdc\xdc\x81"), cut)
	}
	f.Fuzz(func(t *testing.T, b []byte, cut uint) {
		at := int(cut % uint(len(b)+1))
		for name := range readers {
			run := func(b []byte, state int, last bool) (string, int, int) {
				v, err := decode(engine.Args{name, b, float64(state), last}, t.Context().Err)
				if err != nil {
					t.Fatal(err)
				}
				r := v.([]any)
				return r[0].(string), r[1].(int), r[2].(int)
			}
			whole, _, _ := run(b, 0, true)
			first, open, state := run(b[:at], 0, false)
			if second, _, _ := run(b[at-open:], state, true); first+second != whole {
				t.Errorf("%s: got %q and %q, want %q", name, first, second, whole)
			}
		}
	})
}
