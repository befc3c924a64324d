package control

import (
	"errors"
	"slices"
	"sync"

	"github.com/ringfence/ringfence/ring"
)

// placement computes in the background where replicas belong. With many members that takes seconds.
// The sequencer calls find under its lock, and the goroutine that renews leases may be waiting for
// that lock.
type placement struct {
	place func(r *ring.Ring, members []ring.NodeID) ([][]ring.NodeID, error)
	done  func() // called when a result is ready

	mu      sync.Mutex
	busy    bool
	members []ring.NodeID // input of the cached result
	placed  [][]ring.NodeID
	err     error
}

var errPlacing = errors.New("the placement of replicas is being computed")

// find returns the placement for these members, or errPlacing until it is ready.
func (p *placement) find(r *ring.Ring, members []ring.NodeID) ([][]ring.NodeID, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.members) > 0 && slices.Equal(p.members, members) {
		return p.placed, p.err
	}
	if !p.busy {
		p.busy = true
		go p.compute(r, slices.Clone(members))
	}
	return nil, errPlacing
}

func (p *placement) compute(r *ring.Ring, members []ring.NodeID) {
	placed, err := p.place(r, members)
	p.mu.Lock()
	p.busy, p.members, p.placed, p.err = false, members, placed, err
	p.mu.Unlock()
	p.done()
}
