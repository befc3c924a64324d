package host

import (
	"testing"
	"time"
)

// Without activations the janitor does not wake up. The next activation is evicted as any other.
func TestJanitorRests(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.l.auto = true
		for round := range 3 {
			before := w.h.ticked.Load()
			time.Sleep(24 * time.Hour) // of the bubble
			w.wait()
			if n := w.h.ticked.Load() - before; n > 1 {
				t.Fatalf("round %d: %d ticks in an idle day", round, n)
			}
			w.send("k", "Add", int64(1)).want(int64(round + 1))
			for _, want := range []int64{1, 0} { // after 59 s and after 61 s
				time.Sleep(time.Duration(2+57*want) * time.Second)
				w.wait()
				if n := w.h.Metrics().Activations; n != want {
					t.Fatalf("round %d: %d activations, want %d", round, n, want)
				}
			}
		}
	})
}
