// The check of the order of locks allocates for each one that is taken.
//go:build !lockorder

package host

import (
	"log/slog"
	"runtime"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

// TestCallsAllocateLittle bounds the garbage of a call, which costs CPU time in every workload. A
// new cycle among the host's functions can move a buffer from the stack to the heap, unseen.
func TestCallsAllocateLittle(t *testing.T) {
	const calls, most = 2000, 1000
	h, err := New([]actor.Class{residentClass}, Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close(t.Context())
	l := &fake{h: h, token: 1, data: map[string][]byte{}}
	l.proves.Store(true)
	h.Opened(l)
	done := make(chan *Result, 1)
	c := &Call{Object: actor.ID{Class: "Resident", Key: "a"}, Method: "Touch",
		Respond: func(r *Result) { done <- r }}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range calls {
		h.Deliver(fakeShard, c)
		if r := <-done; r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	runtime.ReadMemStats(&after)
	each := (after.TotalAlloc - before.TotalAlloc) / calls
	t.Logf("a call allocates %d bytes", each)
	if each > most {
		t.Errorf("want at most %d", most)
	}
}
