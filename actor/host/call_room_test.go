package host

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/memory"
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

func TestSmallNodeAdmitsCallsWhileMemoryIsSpare(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		name                string
		limit, calls, spare int64 // in MiB
		want                bool
	}{
		{"a fan-out in 1 GiB", 1024, 80, 300, true},
		{"a fan-out in 512 MiB", 512, 25, 150, true},
		{"the node is nearly full", 512, 25, 10, false},
		{"a full node keeps its least room", 512, 20, 0, true},
		{"a burst could not be written", 512, 120, 300, false},
		{"MaxBytes still holds", 2048, 513, 1000, false},
	} {
		limits := memory.Limits{Cgroup: c.limit * mib, Machine: memory.NoLimit}
		o := Options{MaxBytes: 512 * mib, Memory: limits}
		spare := func() int64 { return c.spare * mib }
		if got := o.admitsCall(c.calls*mib, 100<<10, false, spare); got != c.want {
			t.Errorf("%s: admitted is %v", c.name, got)
		}
	}
}

func TestOverloadedNodeHasNoSpareMemory(t *testing.T) {
	limits := memory.Limits{Cgroup: 1 << 40, Machine: 1 << 40}
	h := &Host{began: time.Now(), opts: Options{MaxBytes: 1000, Memory: limits}}
	r := &run{}
	r.Bytes = 2000
	if _, refusal := h.charge(r); refusal == nil || h.spareMemory() != 0 {
		t.Errorf("the refusal is %v, and %d bytes are spare", refusal, h.spareMemory())
	}

	h.began = h.began.Add(-overloadTime)
	if h.spareMemory() == 0 {
		t.Error("the overload does not end")
	}
}
