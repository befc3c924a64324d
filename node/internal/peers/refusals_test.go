package peers

import (
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring"
)

// TestWrongSendersAreKept: the record names who sent what cannot be true, also before the node's
// last start.
func TestWrongSendersAreKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var record []byte
		for start := range uint64(2) {
			r := &Refusals{Logger: slog.New(slog.DiscardHandler), Keep: func(b []byte) error {
				time.Sleep(time.Second) // a slow disk
				record = b
				return nil
			}}
			if start > 0 {
				if err := r.Resume(record); err != nil {
					t.Fatal(err)
				}
			}
			r.Drop(9) // it was only too fast
			r.Refuse(ring.NodeID(7+start), "a test")
			r.Wait()
		}
		got, err := DecodeWrong(record)
		if want := []Wrong{{7, 1}, {8, 1}}; err != nil || !slices.Equal(got, want) {
			t.Errorf("%v, %v; want %v", got, err, want)
		}
	})
}
