package nodecmd

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/memory"
)

func TestGoLimitOfOperatorStaysWithoutWorkers(t *testing.T) {
	for limits, want := range map[memory.Limits]bool{
		{Go: 920 << 20, Cgroup: 1 << 30, Machine: 8 << 30}:             false,
		{Go: 920 << 20, Cgroup: memory.NoLimit, Machine: 1 << 30}:      false,
		{Go: 1800 << 20, Cgroup: 1 << 30, Machine: 8 << 30}:            true,
		{Go: memory.NoLimit, Cgroup: 1 << 30, Machine: 8 << 30}:        true,
		{Go: memory.NoLimit, Cgroup: 4 << 30, Machine: 8 << 30}:        true,
		{Go: memory.NoLimit, Cgroup: memory.NoLimit, Machine: 8 << 30}: false,
	} {
		if got := needsGarbageLimit(limits); got != want {
			t.Errorf("%+v needs a limit: %v, want %v", limits, got, want)
		}
	}
}
