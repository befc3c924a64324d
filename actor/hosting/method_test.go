package hosting

import (
	"context"
	"encoding/json"
	"math"
	"runtime"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
)

type pair struct {
	A int    `json:"a"`
	B []byte `json:"b"`
}

type taker struct{}

func newTaker(context.Context, *actor.State) (taker, error) { return taker{}, nil }

func (taker) Take(context.Context, pair) error { return nil }

// takeMethod returns a method whose argument is a pair.
func takeMethod() *Method {
	m, _ := ClassOf(actor.Define("Taker", newTaker)).Method("Take")
	return m
}

// A decoded argument must not share memory with the bytes that it was decoded from, because frames
// are reused.
func TestArgumentIsolation(t *testing.T) {
	for _, e := range []codec.Encoding{codec.EncodingMsgpack, codec.EncodingJSON} {
		b, err := e.Encode(pair{1, []byte("abc")})
		if err != nil {
			t.Fatal(err)
		}
		m := takeMethod()
		arg, bad := m.Decode(e, b, nil)
		if bad != nil {
			t.Fatal(bad)
		}
		clear(b)
		if got := arg.v.Interface().(pair); string(got.B) != "abc" {
			t.Errorf("encoding %d: %q", e, got.B)
		}
	}
}

// FuzzDecode checks that decoding an argument never panics, and that its memory is bounded by its
// size.
func FuzzDecode(f *testing.F) {
	f.Add([]byte(`{"a":1}`), true)
	f.Add([]byte("\x82\xa1a\x01\xa1b\xc4\x01x"), false)
	m := takeMethod()
	f.Fuzz(func(t *testing.T, b []byte, isJSON bool) {
		e := codec.EncodingMsgpack
		if isJSON {
			e = codec.EncodingJSON
		} else if actor.Unmarshal(b, new(actor.Raw)) != nil {
			return // the node's check refuses it
		}
		if n := allocated(func() { _, _ = m.Decode(e, b, nil) }); n > uint64(64*len(b)+64<<10) {
			t.Fatalf("%d bytes allocated for %d", n, len(b))
		}
		if arg, err := m.Decode(e, b, nil); err == nil {
			if _, err := json.Marshal(arg.v.Interface()); err != nil {
				t.Error(err)
			}
		}
	})
}

// allocated returns how many bytes f allocates. It is the least of five runs, because the runtime
// counts for the whole process, and the fuzzer's own goroutines allocate too.
func allocated(f func()) uint64 {
	least := uint64(math.MaxUint64)
	for range 5 {
		var a, b runtime.MemStats
		runtime.ReadMemStats(&a)
		f()
		runtime.ReadMemStats(&b)
		least = min(least, b.TotalAlloc-a.TotalAlloc)
	}
	return least
}
