package memory

import (
	"testing"
	"testing/fstest"
)

func TestCgroupLimit(t *testing.T) {
	for want, files := range map[int64]map[string]string{
		NoLimit: {"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "max\n"},
		100: {"proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "200\n",
			"sys/fs/cgroup/a/memory.max": "100\n"},
		300: {"proc/self/cgroup": "5:cpu:/x\n4:memory:/docker/x\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "300\n"},
	} {
		root := fstest.MapFS{}
		for name, text := range files {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := readCgroupLimit(root); got != want {
			t.Errorf("%v: %d, want %d", files, got, want)
		}
	}
}

func TestMemoryHighIsReadApartFromTheLimit(t *testing.T) {
	for want, texts := range map[int64][2]string{0: {"max\n", "max\n"}, 100: {"100\n", "max\n"},
		200: {"300\n", "200\n"}} {
		root := fstest.MapFS{
			"proc/self/cgroup":              {Data: []byte("0::/a/b\n")},
			"sys/fs/cgroup/a/b/memory.max":  {Data: []byte("900\n")},
			"sys/fs/cgroup/a/b/memory.high": {Data: []byte(texts[0])},
			"sys/fs/cgroup/a/memory.high":   {Data: []byte(texts[1])},
		}
		if high, limit := readCgroupHigh(root), readCgroupLimit(root); high != want || limit != 900 {
			t.Errorf("%q: got %d and the limit %d, want %d and 900", texts, high, limit, want)
		}
	}
}

func TestMachineSize(t *testing.T) {
	for text, want := range map[string]int64{"": NoLimit,
		"MemTotal:       2048 kB\nMemFree:   1 kB\n": 2 << 20} {
		if got := readMachineSize(fstest.MapFS{"proc/meminfo": {Data: []byte(text)}}); got != want {
			t.Errorf("%q: %d, want %d", text, got, want)
		}
	}
}
