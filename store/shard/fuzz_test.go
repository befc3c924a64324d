package shard

import (
	"math"
	"reflect"
	"runtime"
	"testing"
)

// allocated returns how many bytes f allocates. It takes the lowest of five runs, because the
// runtime's count covers the whole process, including the fuzzer's own allocations.
func allocated(f func()) uint64 {
	least := uint64(math.MaxUint64)
	for range 5 {
		var a, b runtime.MemStats
		runtime.ReadMemStats(&a)
		f()
		runtime.ReadMemStats(&b)
		least = min(least, b.TotalAlloc-a.TotalAlloc)
	}
	return least
}

// bounded fails the test if f allocates more than times × n bytes plus 64 KiB.
func bounded(t *testing.T, n, times int, f func()) {
	t.Helper()
	if got := allocated(f); got > uint64(times*n+64<<10) {
		t.Fatalf("%d bytes allocated for %d", got, n)
	}
}

// FuzzDecodeHistory decodes heads, rows and whole histories, which come from disk and from the
// network.
func FuzzDecodeHistory(f *testing.F) {
	tenure := Tenure{Number: 3, Token: 30, Prev: 20, Term: 3, Epoch: 4, Seq: 4, Batches: 4,
		At: Print{Index: 30, Hash: 5}}
	tenure.LastRefused = Refusal{Index: 35, Token: 20, Seq: 6, Verdict: StaleToken}
	tenure.Refused, tenure.When = 1, 1_700_000_000_000
	point := Checkpoint{Number: 2, Print: Print{Index: 2047, Window: 1, Hash: math.MaxUint64,
		Chain: 7}, When: 5}
	head := HistoryHead{Index: 50, Since: 1, Origin: 1, Entries: 9, Now: Print{Index: 49, Hash: 3},
		Fence: Fence{Token: 40, Seq: 3, Released: true}, Tenure: Tenure{Number: 4, Token: 40,
			Prev: 30, Seq: 3, Batches: 3},
		Ended: 3, Checked: 2, Faulty: 1,
		Faults: []Fault{{Kind: FaultSequence, Index: 44, Token: 40, Seq: 9, Current: 40, Last: 3}}}
	f.Add(AppendTenure(nil, &tenure))
	f.Add(AppendCheckpoint(nil, &point))
	f.Add(AppendHistoryHead(nil, &head))
	f.Add(AppendReplicaHistory(nil, &ReplicaHistory{Node: 1, Replica: 2, Head: head,
		Tenures: []Tenure{tenure, tenure}, Checkpoints: []Checkpoint{point},
		Recent: []Print{point.Print}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		bounded(t, len(b), 1, func() { _, _ = DecodeTenure(b) })
		if v, err := DecodeTenure(b); err == nil {
			if again, err := DecodeTenure(AppendTenure(nil, &v)); err != nil || again != v {
				t.Fatalf("%+v became %+v, %v", v, again, err)
			}
		}
		if v, err := DecodeCheckpoint(b); err == nil {
			if again, err := DecodeCheckpoint(AppendCheckpoint(nil, &v)); err != nil || again != v {
				t.Fatalf("%+v became %+v, %v", v, again, err)
			}
		}
		bounded(t, len(b), 12, func() { _, _ = DecodeHistoryHead(b) })
		if v, err := DecodeHistoryHead(b); err == nil {
			if again, err := DecodeHistoryHead(AppendHistoryHead(nil, &v)); err != nil ||
				!reflect.DeepEqual(again, v) {
				t.Fatalf("%+v became %+v, %v", v, again, err)
			}
			ResumeHistory(v).Take(v.Index+1, v.Fence)
		}
		bounded(t, len(b), 12, func() { _, _ = DecodeReplicaHistory(b) })
		v, err := DecodeReplicaHistory(b)
		if err != nil {
			return
		}
		if again, err := DecodeReplicaHistory(AppendReplicaHistory(nil, &v)); err != nil ||
			!reflect.DeepEqual(again, v) {
			t.Fatalf("%+v became %+v, %v", v, again, err)
		}
	})
}

// FuzzDescribeKey checks that DescribeKey accepts arbitrary bytes.
func FuzzDescribeKey(f *testing.F) {
	f.Add(append(ObjectPrefix("Counter", "a/b"), "n"...))
	f.Add(MetaKey("Counter", "a", MetaAlarm))
	f.Add(AlarmKey(1_700_000_000_000, "Counter", "a"))
	f.Add(SystemKey("ring"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if s := DescribeKey(b); s == "" || len(s) > 10*len(b)+200 {
			t.Fatalf("%x: %q", b, s)
		}
	})
}
