package control

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/transport"
)

// staleHint names node 1 as the sequencer. But that node has gone, and another has its address.
type staleHint struct {
	Groups
	Peers
}

func (staleHint) Hint(ring.GroupID) (replica.Hint, bool) { return replica.Hint{Node: 1}, true }

func (staleHint) Ask(_ context.Context, id ring.NodeID, _ string, _ []byte) ([]byte, error) {
	if id == 1 {
		return nil, &transport.Refused{Text: "the address now belongs to a different node", Handshake: true}
	}
	return []byte("done"), nil
}

func TestRefusedHandshakeIsNoAnswer(t *testing.T) {
	l := leader{cfg: &Config{Groups: staleHint{}, Peers: staleHint{},
		Newest: new(atomic.Pointer[ring.Ring])}}
	l.last.Store(2)
	if b, err := l.passOn(t.Context(), requestReport, nil); string(b) != "done" {
		t.Errorf("%q, %v", b, err)
	}
}
