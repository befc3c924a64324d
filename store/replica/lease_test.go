package replica

import (
	"errors"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/store/shard"
)

// TestEndedLeaseReadsNothing: its unflushed writes would cover a stored state that moves on.
func TestEndedLeaseReadsNothing(t *testing.T) {
	r := newOwnerRig(t, vfs.NewCrashableMem(), nil)
	r.commit(set("a", 1), set("b", 1))
	l, seen := r.m.lease, 0
	during := l.Scan(nil, nil, false, func(_, _ []byte) bool {
		seen++
		r.m.guard(func() { panic("the test says so") })
		return true
	})
	_, _, get := l.Get([]byte("a"))
	_, view := l.View()
	scan := l.Scan(nil, nil, false, func(_, _ []byte) bool { seen++; return true })
	for name, err := range map[string]error{"a scan during the end": during, "Get": get,
		"Scan": scan, "View": view} {
		if _, ok := errors.AsType[*shard.MovedError](err); !ok {
			t.Errorf("%s: %v", name, err)
		}
	}
	if seen != 1 {
		t.Errorf("%d keys were read, want the one before the end", seen)
	}
}

// TestViewKeepsItsMoment takes a view over stored and unflushed writes. Later writes, their flush
// and the end of the lease do not change it.
func TestViewKeepsItsMoment(t *testing.T) {
	r := newOwnerRig(t, vfs.NewCrashableMem(), nil)
	r.commit(set("a", 1), set("b", 1), set("c", 1))
	r.ticks(2 * flushTicks)
	r.commit(set("a", 2), remove("b"))
	v, err := r.m.lease.View()
	noErr(t, err)
	defer func() { noErr(t, v.Close()) }()
	r.commit(set("a", 3), set("b", 3))
	r.commit(removeRange("c", "d"))
	r.ticks(2 * flushTicks)
	r.m.guard(func() { panic("the test says so") })
	if got, want := dump(t, v), []string{"a=2", "c=1"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for key, want := range map[string]bool{"a": true, "b": false, "c": true} {
		if _, ok, err := v.Get([]byte(key)); ok != want || err != nil {
			t.Errorf("Get(%s): %v, %v", key, ok, err)
		}
	}
}

func TestLeaseRefusesWhatNoEntryCarries(t *testing.T) {
	r := newOwnerRig(t, vfs.NewCrashableMem(), nil)
	large := shard.Write{Key: []byte("k"), Value: make([]byte, shard.MaxEncodedBatch)}
	if _, err := r.m.lease.Commit([]shard.Write{large}); !errors.Is(err, shard.ErrTooLarge) {
		t.Fatalf("got %v", err)
	}
	r.commit(set("a", 1))
	r.reads("after the refusal", "a=1")
}
