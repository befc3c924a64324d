package control

import (
	"math"
	"reflect"
	"runtime"
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/transport"
)

// FuzzBodies decodes what nodes send each other, and records, which have the same bytes. Nothing
// takes much more memory than its bytes do.
func FuzzBodies(f *testing.F) {
	member := ring.Member{ID: 7, Addr: "127.0.0.1:7420", GossipAddr: "127.0.0.1:7421", Boot: 3}
	for _, v := range []any{
		report{Node: 7, Addr: "a",
			Groups: []group.Facts{{Group: 1, Voters: []ring.ReplicaID{1, 2, 3}}}},
		Admission{Member: member, Shards: 64, Zone: "a"}, newZoneTable(ring.Zones{7: "a"}),
		admitted{Ring: []byte{1, 2}, Timing: "lan"},
		[]Adopted{{Epoch: 1, Hash: 2, When: 3}, {Epoch: 2, Hash: 5}},
		map[ring.GroupID]keptAside{3: {Replica: 1, Since: 5}}, uint64(7),
	} {
		b, err := msgpack.Marshal(v)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	// A report of nothing but zeros.
	f.Add(append([]byte("\x81\xa6groups\xdc\xff\xff"), make([]byte, 1<<16)...))
	into := []reflect.Type{reflect.TypeFor[report](), reflect.TypeFor[Admission](),
		reflect.TypeFor[admitted](), reflect.TypeFor[[]Adopted](),
		reflect.TypeFor[map[ring.GroupID]keptAside](), reflect.TypeFor[uint64](),
		reflect.TypeFor[uint32](), reflect.TypeFor[zoneTable]()}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, typ := range into {
			least := uint64(math.MaxUint64)
			// The runtime counts for the whole process, and the fuzzer's own goroutines allocate
			// too.
			for range 3 {
				least = min(least, allocated(func() {
					_ = transport.DecodeBody(b, reflect.New(typ).Interface())
				}))
			}
			if least > uint64(2<<20+100*len(b)) {
				t.Fatalf("%v: %d bytes allocated for %d", typ, least, len(b))
			}
		}
	})
}

func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// A body of nothing but nils must not become a list of large structs.
func TestBombsAreRefused(t *testing.T) {
	const n = 4 << 20
	b := append([]byte("\x81\xa6groups\xdd\x00\x40\x00\x00"), make([]byte, n)...)
	for i := len(b) - n; i < len(b); i++ {
		b[i] = 0xc0
	}
	var err error
	if got := allocated(func() {
		err = transport.DecodeBody(b, new(report))
	}); err == nil || got > 64<<20 {
		t.Errorf("%d bytes were allocated for %d, and the error is %v", got, len(b), err)
	}
}
