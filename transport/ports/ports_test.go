package ports

import (
	"context"
	"errors"
	"net/netip"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring"
)

func TestAHeldPortCountsAtAllAddressesOfTheMachine(t *testing.T) {
	release := Hold("127.0.0.1:1", ":2", "127.0.0.1:0")
	for _, a := range append(listAddresses(), netip.MustParseAddr("127.9.9.9")) {
		if !IsHeld(netip.AddrPortFrom(a, 1)) || IsHeld(netip.AddrPortFrom(a, 3)) {
			t.Errorf("wrong at %s", a)
		}
	}
	if IsHeld(netip.MustParseAddrPort("203.0.113.77:2")) {
		t.Error("another machine's port is held")
	}
	if runtime.GOOS == "linux" && !(isPublished(netip.MustParseAddrPort("127.0.0.1:1")) &&
		isPublished(netip.MustParseAddrPort("[::1]:2"))) {
		t.Error("other processes do not see the ports")
	}
	release()
	if IsHeld(netip.MustParseAddrPort("127.0.0.1:1")) {
		t.Error("a released port is held")
	}
}

// fakeCluster has a member that answers, and one that hangs.
type fakeCluster struct{ ring atomic.Pointer[ring.Ring] }

func (f *fakeCluster) Request(ctx context.Context, to, name string, _ []byte) ([]byte, error) {
	switch r := f.ring.Load(); {
	case r == nil:
		return nil, errors.New("no node answers")
	case name == "ring":
		return r.Encode(), nil
	case to == ring.NodeID(1).String():
		return []byte(`{"ports": [443, 9000], "addrs": ["198.51.100.1"]}`), nil
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestClusterKnowsThePortsOfItsMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := new(fakeCluster)
		c := NewCluster(f)
		if _, err := c.Has(t.Context(), netip.MustParseAddrPort("203.0.113.1:1")); err == nil {
			t.Error("it answers without a ring")
		}
		r, err := ring.First(ring.ClusterID{1}, []ring.Member{
			{ID: 1, Addr: "203.0.113.1:7420", GossipAddr: "203.0.113.1:7421"},
			{ID: 2, Addr: "203.0.113.2:7420", GossipAddr: "203.0.113.2:7000"}}, 2, 1)
		if err != nil {
			t.Fatal(err)
		}
		f.ring.Store(r)
		for _, limit := range []time.Duration{firstTime, laterTime} {
			began := time.Now()
			for to, want := range map[string]bool{
				"203.0.113.1:7420": true, "203.0.113.1:7421": true, "203.0.113.1:443": true,
				"198.51.100.1:9000": true, "198.51.100.1:7420": true, "203.0.113.1:7422": false,
				"203.0.113.2:7420": true, "203.0.113.2:7000": true, "203.0.113.2:7422": true,
				"203.0.113.1:5432": false, "203.0.113.3:7420": false, "127.0.0.1:443": false,
			} {
				got, err := c.Has(t.Context(), netip.MustParseAddrPort(to))
				if got != want || err != nil {
					t.Errorf("%s: got %v, %v", to, got, err)
				}
			}
			if took := time.Since(began); took > limit+laterTime {
				t.Errorf("a silent member has delayed the lookups by %v", took)
			}
			time.Sleep(time.Hour)
		}
	})
}
