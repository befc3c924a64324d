package control

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
)

func makeRing(t *testing.T, nodes int) *ring.Ring {
	t.Helper()
	var members []ring.Member
	for id := range ring.NodeID(nodes) {
		members = append(members, ring.Member{ID: id + 1, Addr: fmt.Sprint("a:", id+1)})
	}
	r, err := ring.First(ring.ClusterID{1}, members, 2*nodes, 3)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// ringServer answers every request with its ring.
type ringServer struct {
	Groups
	Peers
	ring *ring.Ring
}

func (ringServer) Facts(context.Context) ([]group.Facts, error) { return nil, nil }
func (ringServer) Address(ring.NodeID) string                   { return "a:1" }

func (s ringServer) Ask(context.Context, ring.NodeID, string, []byte) ([]byte, error) {
	return s.ring.Encode(), nil
}

func TestRingFromBeforeTheJoinIsNoInvalidMessage(t *testing.T) {
	without := makeRing(t, 3)
	for theirs, want := range map[*ring.Ring]bool{without: false, without.After(9): true} {
		refused, peer := false, ringServer{ring: theirs}
		c := &Control{cfg: Config{Self: ring.Member{ID: 4}, Groups: peer, Peers: peer,
			Newest: new(atomic.Pointer[ring.Ring]), Moving: func() []ring.GroupID { return nil },
			Refuse: func(ring.NodeID, string) { refused = true }}}
		c.reporter = &reporter{cfg: &c.cfg}
		c.cfg.Newest.Store(without.After(5))
		c.ringOf(t.Context(), ring.Member{ID: 1})
		if refused != want {
			t.Errorf("ring %d: refused is %v", theirs.Epoch(), refused)
		}
	}
}
