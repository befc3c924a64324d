package resources

import (
	"testing"
	"testing/fstest"
)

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

func TestCgroupLimit(t *testing.T) {
	for want, files := range map[int64]map[string]string{
		noLimit: {"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "max\n"},
		100: {"proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "200\n",
			"sys/fs/cgroup/a/memory.max": "100\n"},
		300: {"proc/self/cgroup": "5:cpu:/x\n4:memory:/docker/x\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "300\n"},
	} {
		root := fstest.MapFS{}
		for name, text := range files {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := cgroupLimit(root); got != want {
			t.Errorf("%v: %d, want %d", files, got, want)
		}
	}
}
