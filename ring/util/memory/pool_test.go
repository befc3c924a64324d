package memory

import "testing"

const mib = 1 << 20

// limitsOf takes sizes in MiB, or 0 for none.
func limitsOf(goLimit, cgroup, machine int64) Limits {
	size := func(n int64) int64 {
		if n == 0 {
			return NoLimit
		}
		return n * mib
	}
	return Limits{Go: size(goLimit), Cgroup: size(cgroup), Machine: size(machine)}
}

func TestPoolsShrinkOnlyWithLittleMemory(t *testing.T) {
	for l, want := range map[Limits]int64{
		limitsOf(0, 0, 0):          512,
		limitsOf(400, 0, 9000):     512,
		limitsOf(1800, 2048, 9000): 512,
		limitsOf(0, 2047, 9000):    511,
		limitsOf(0, 0, 1024):       128,
		limitsOf(0, 512, 9000):     32,
		limitsOf(0, 64, 9000):      20,
	} {
		if got := l.Pool(512*mib, 20*mib) / mib; got != want {
			t.Errorf("%+v: %d MiB, want %d", l, got, want)
		}
	}
}

func TestGarbageLeavesRoomForIsolates(t *testing.T) {
	f := footprint{isolates: 200 * mib, outside: 300 * mib, live: 100 * mib}
	for want, l := range map[int64]Limits{
		2100: limitsOf(0, 3000, 9000),
		750:  limitsOf(0, 1500, 9000),
		2800: limitsOf(3000, 0, 9000),
		360:  limitsOf(700, 0, 9000),
		122:  limitsOf(0, 400, 9000), // never so low that the collector runs all the time
		120:  limitsOf(120, 0, 0),    // never above GOMEMLIMIT
	} {
		if got := chooseGoLimit(l, f) / mib; got != want {
			t.Errorf("%+v: %d MiB, want %d", l, got, want)
		}
	}
}

func TestGarbageIsLimitedInEachContainerWithoutGoLimit(t *testing.T) {
	for limits, want := range map[Limits]bool{
		{Go: NoLimit, Cgroup: 2 << 30, Machine: 8 << 30}:     true,
		{Go: 400 << 20, Cgroup: 512 << 20, Machine: 8 << 30}: true,
		{Go: 3 << 30, Cgroup: 4 << 30, Machine: 8 << 30}:     false,
		{Go: NoLimit, Cgroup: NoLimit, Machine: 8 << 30}:     false,
	} {
		if got := limits.IsAtRiskFromGarbage(); got != want {
			t.Errorf("%+v is at risk: %v, want %v", limits, got, want)
		}
	}
}

func TestSpareMemoryExcludesAllThatCannotBeFreed(t *testing.T) {
	for want, f := range map[int64]footprint{
		200: {live: 100 * mib, outside: 200 * mib, isolates: 50 * mib},
		100: {live: 100 * mib, outside: 20 * mib, isolates: 300 * mib}, // in child processes
		0:   {live: 800 * mib},
	} {
		if got := limitsOf(0, 1000, 0).spareBeside(f) / mib; got != want {
			t.Errorf("%+v: %d MiB, want %d", f, got, want)
		}
	}
}

func TestMemoryHighLimitsGarbageAndShrinksNoPool(t *testing.T) {
	l := limitsOf(0, 0, 9000)
	l.High = 1000 * mib

	if got := chooseGoLimit(l, footprint{outside: 300 * mib}) / mib; got != 500 {
		t.Errorf("Go's limit is %d MiB, want 500", got)
	}
	if got := chooseGoLimit(l, footprint{live: 2000 * mib}) / mib; got < 2500 {
		t.Errorf("with 2000 MiB of live memory, Go's limit is %d MiB", got)
	}
	if !l.IsAtRiskFromGarbage() || l.IsSmall() || l.Pool(512*mib, mib) != 512*mib {
		t.Errorf("%+v is not at risk from garbage, or has smaller pools", l)
	}

	l.Go = 2000 * mib
	if l.IsAtRiskFromGarbage() {
		t.Error("an operator's GOMEMLIMIT is replaced")
	}
}
