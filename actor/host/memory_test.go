package host

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"testing"
	"unsafe"

	"github.com/ringfence/ringfence/actor"
)

// resident is as small as a class that uses its storage can be.
type resident struct{ s *actor.State }

var residentClass = actor.Define("Resident",
	func(_ context.Context, s *actor.State) (*resident, error) { return &resident{s}, nil })

func (r *resident) Touch(ctx context.Context) (int64, error) {
	n, _, err := actor.Get[int64](ctx, r.s.Storage(), "n")
	return n, err
}

func (r *resident) Nothing(context.Context) (int64, error) { return 0, nil }

// TestQuietActivationsAreSmall measures the memory of an idle activation without the class's own
// struct: its name (18 bytes of a key), its place in the tables and its storage, in the second case
// with one cached value. It measures the heap after a collection. The bounds are a little above the
// present size, so that nobody makes it larger by accident.
func TestQuietActivationsAreSmall(t *testing.T) {
	t.Run("memory", func(t *testing.T) { quietActivations(t, "Nothing", 400) })
	t.Run("storage", func(t *testing.T) { quietActivations(t, "Touch", 600) })
}

func quietActivations(t *testing.T, method string, most float64) {
	const n = 20_000
	h, err := New([]actor.Class{residentClass}, Options{Logger: slog.New(slog.DiscardHandler),
		IdleTimeout: 1 << 50, MaxActivations: n + 1})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close(t.Context())
	l := &fake{h: h, token: 1, data: map[string][]byte{}}
	l.proves.Store(true)
	h.Opened(l)
	lane := h.NewLane(func() {})
	defer lane.End()
	touch := func(from, to int) {
		for i := from; i < to; i++ {
			done := make(chan *Result, 1)
			lane.Deliver(fakeShard,
				&Call{Object: actor.ID{Class: "Resident", Key: fmt.Sprintf("customer-%09d", i)},
					Method: method, Respond: func(r *Result) { done <- r }})
			if r := <-done; r.Err != nil {
				t.Fatal(r.Err)
			}
		}
	}
	touch(0, 1)
	before := heapInUse()
	touch(1, n)
	each := float64(heapInUse()-before)/(n-1) - float64(unsafe.Sizeof(resident{}))
	t.Logf("%.0f bytes of heap for each of %d quiet activations, beside the class's struct; activation %d (of it state %d)",
		each, n,
		unsafe.Sizeof(instance{}), unsafe.Sizeof(actor.State{}))
	if m := h.Metrics(); m.Activations != n {
		t.Errorf("%d activations", m.Activations)
	}
	if each > most {
		t.Errorf("more than %.0f bytes each", most)
	}
	// An idle activation must not keep what only a busy one needs.
	sh := h.shards[fakeShard].Load()
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if busy := sh.t.Busy(); busy > 0 {
		t.Errorf("%d quiet objects have a mailbox or turns", busy)
	}
}

func heapInUse() uint64 {
	var m runtime.MemStats
	for range 3 {
		runtime.GC()
	}
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
