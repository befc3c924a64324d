package node

import (
	"math"
	"testing"

	"github.com/ringfence/ringfence/node/wiring"
)

func TestStoreFollowsTheMachine(t *testing.T) {
	const mib, gib, none = 1 << 20, 1 << 30, math.MaxInt64
	for _, c := range []struct {
		name                  string
		cpus                  int
		goLimit, total, cache int64
		compactions           int
	}{
		{"nothing is known", 16, none, none, 64 * mib, 2},
		{"a small container on a large machine", 64, 460 * mib, 512 * mib, 64 * mib, 2},
		{"a laptop", 8, none, 16 * gib, 256 * mib, 4},
		{"few CPUs", 1, none, 16 * gib, 256 * mib, 2},
		{"GOMEMLIMIT alone", 12, 16 * gib, none, 512 * mib, 6},
		{"GOMEMLIMIT as advised", 32, 56 * gib, 64 * gib, 1792 * mib, 8},
		{"GOMEMLIMIT leaves little", 32, 63 * gib, 64 * gib, 256 * mib, 8},
		{"GOMEMLIMIT is too high", 4, 64 * gib, 2 * gib, 64 * mib, 2},
		{"a huge machine", 256, none, 2048 * gib, 4 * gib, 8},
	} {
		o := sizeStore(c.cpus, c.goLimit, c.total)
		if o.CacheBytes != c.cache || o.Compactions != c.compactions {
			t.Errorf("%s: %d MiB and %d compactions", c.name, o.CacheBytes/mib, o.Compactions)
		}
	}
}

func TestSimulatedMachineKeepsItsOwnStoreSizes(t *testing.T) {
	var cfg Config
	cfg.wired().Machine = &wiring.Machine{}
	if o := cfg.store(nil); o.CacheBytes != 0 || o.Compactions != 0 {
		t.Errorf("a simulated machine gets %+v", o)
	}
	if o := (&Config{}).store(nil); o.CacheBytes < leastStoreCache {
		t.Errorf("a real machine gets %+v", o)
	}
}
