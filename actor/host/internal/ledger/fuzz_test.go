package ledger

import (
	"math"
	"reflect"
	"runtime"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

// FuzzRecords decodes records from any bytes, as a damaged disk may return them.
func FuzzRecords(f *testing.F) {
	r := Record{State: Answered, Seq: 9, At: 1_700_000_000_000, Method: "Add",
		Arg: []byte{1, 2}, Encoding: 1, Value: []byte{5}}
	f.Add(r.Encode())
	r.SetError(&actor.Error{Code: actor.CodeApp, App: "sold-out", Message: "none left",
		Retryable: true})
	f.Add(r.Encode())
	f.Add([]byte{0x9b, 1, 1, 1, 0xdb, 0xff, 0xff, 0xff, 0xff})       // a method of 4 GiB
	f.Add([]byte{0x9b, 1, 1, 1, 0xa0, 0xc6, 0x7f, 0xff, 0xff, 0xff}) // an argument of 2 GiB
	f.Fuzz(func(t *testing.T, b []byte) {
		var r Record
		var err error
		least := uint64(math.MaxUint64)
		// The runtime counts for the whole process, and the fuzzer's own goroutines allocate too.
		for range 5 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			r = Record{}
			err = r.Decode(b)
			runtime.ReadMemStats(&after)
			least = min(least, after.TotalAlloc-before.TotalAlloc)
		}
		if least > uint64(4*len(b))+16<<10 { // the decoder itself
			t.Fatalf("%d bytes allocated for %d", least, len(b))
		}
		if err != nil {
			return
		}
		var again Record
		if err := again.Decode(r.Encode()); err != nil || !reflect.DeepEqual(again, r) {
			t.Fatalf("%+v became %+v, %v", r, again, err)
		}
		_ = r.Err().Error()
	})
}
