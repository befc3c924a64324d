package host

import (
	"testing"

	"github.com/ringfence/ringfence/ring/memory"
)

func TestSmallNodeShedsOnlyNewLargeCalls(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		name              string
		total, held, size int64
		isAwaited, fits   bool
	}{
		{"the largest call beside others", 512 * mib, 10 * mib, 32 * mib, false, true},
		{"a large call behind it", 512 * mib, 32 * mib, mib, false, false},
		{"a small call behind it", 512 * mib, 32 * mib, 1000, false, true},
		{"it is passed on", 512 * mib, 32 * mib, 32 * mib, true, true},
		{"small calls are bounded too", 512 * mib, 96 * mib, 1000, false, false},
		{"a usual node", 2048 * mib, 480 * mib, 32 * mib, false, true},
		{"no limit is known", 0, 480 * mib, 32 * mib, false, true},
	} {
		o := Options{MaxBytes: 512 * mib, Memory: memory.Limits{Cgroup: c.total, Machine: c.total}}
		if room := o.callRoom(int(c.size), c.isAwaited); (c.held+c.size <= room) != c.fits {
			t.Errorf("%s: the room is %d MiB", c.name, room/mib)
		}
	}
}
