package resources

import "testing"

func TestDefaultBudget(t *testing.T) {
	const mib = 1 << 20
	for _, c := range [][3]int64{
		{noLimit, noLimit, 1024 * mib},
		{256 * mib, noLimit, 64 * mib},
		{noLimit, 2048 * mib, 512 * mib},
		{1800 * mib, 2048 * mib, 124 * mib},
		{4096 * mib, 1024 * mib, 256 * mib},
		{10 * mib, noLimit, 32 * mib},
	} {
		if got := budgetFor(c[0], c[1]); got != c[2] {
			t.Errorf("GOMEMLIMIT %d, cgroup %d: %d, want %d", c[0], c[1], got, c[2])
		}
	}
}
