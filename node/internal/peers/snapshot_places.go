package peers

import (
	"context"
	"sync"

	"github.com/ringfence/ringfence/ring"
)

// snapshotsMax is how many snapshots a node sends at a time to voters, and as many to learners.
const snapshotsMax = 2

// places limits the snapshots that a node sends. A snapshot holds its place for as long as its
// receiver needs. So a receiver gets one of each kind, or a slow one would hold up all others. And
// voters never wait for learners: until a voter has its snapshot, its group cannot lose another.
type places struct {
	voters, learners chan struct{}
	receivers        sync.Map // placeKey → chan struct{}
}

type placeKey struct {
	node  ring.NodeID
	voter bool
}

func newPlaces() *places {
	return &places{voters: make(chan struct{}, snapshotsMax),
		learners: make(chan struct{}, snapshotsMax)}
}

// take waits for a place. Snapshots get theirs in the order in which they ask.
func (p *places) take(ctx context.Context, to ring.NodeID, voter bool) (release func(), _ error) {
	v, _ := p.receivers.LoadOrStore(placeKey{to, voter}, make(chan struct{}, 1))
	own, shared := v.(chan struct{}), p.learners
	if voter {
		shared = p.voters
	}
	select {
	case own <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	select {
	case shared <- struct{}{}:
		return func() { <-shared; <-own }, nil
	case <-ctx.Done():
		<-own
		return nil, context.Cause(ctx)
	}
}
