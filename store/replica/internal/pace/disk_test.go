package pace

import (
	"testing"
	"time"
)

func TestDiskGetsWhatItWritesInAFewSyncs(t *testing.T) {
	for name, c := range map[string]struct {
		sync, perMiB time.Duration
		least, most  int64 // MiB in one write
	}{
		"quick":       {ms, ms, 16, 24},
		"narrow":      {ms, 50 * ms, 1, 1},
		"slow fsyncs": {100 * ms, 10 * ms, 24, 32},
	} {
		var d Disk
		now, took := time.Duration(0), c.sync
		for range 100 {
			w := d.Begin(now, d.Demand(), took)
			took = c.sync + c.perMiB*time.Duration(w.bytes)>>20
			now += took
			d.End(now, w)
		}
		if got := d.Demand() >> 20; got < c.least || got > c.most {
			t.Errorf("%s: %d MiB, want %d to %d", name, got, c.least, c.most)
		}
	}
}
