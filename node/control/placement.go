package control

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/ringfence/ringfence/ring"
)

// placement computes in the background where replicas belong. With many members that takes seconds.
// The sequencer calls find under its lock, and the goroutine that renews leases may be waiting for
// that lock.
type placement struct {
	plan ring.PlanConfig // its functions compute; nil ones mean the defaults
	done func()          // called when a result is ready

	mu      sync.Mutex
	busy    bool
	members []ring.NodeID // input of the cached result
	zones   ring.Zones    // likewise
	placed  [][]ring.NodeID
	err     error
}

var errPlacing = errors.New("the placement of replicas is being computed")

// find returns the placement for these members, or errPlacing until it is ready.
func (p *placement) find(r *ring.Ring, members []ring.NodeID) ([][]ring.NodeID, error) {
	return p.findInZones(r, members, nil)
}

func (p *placement) findInZones(r *ring.Ring, members []ring.NodeID,
	zones ring.Zones) ([][]ring.NodeID, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.members) > 0 && slices.Equal(p.members, members) && maps.Equal(p.zones, zones) {
		return p.placed, p.err
	}
	if !p.busy {
		p.busy = true
		go p.compute(r, slices.Clone(members), maps.Clone(zones))
	}
	return nil, errPlacing
}

func (p *placement) compute(r *ring.Ring, members []ring.NodeID, zones ring.Zones) {
	var placed [][]ring.NodeID
	var err error
	switch {
	case zones == nil && p.plan.Place != nil:
		placed, err = p.plan.Place(r, members)
	case zones != nil && p.plan.PlaceInZones != nil:
		placed, err = p.plan.PlaceInZones(r, members, zones)
	default:
		placed, err = ring.PlaceInZones(r, members, zones)
	}
	p.mu.Lock()
	p.busy, p.members, p.zones, p.placed, p.err = false, members, zones, placed, err
	p.mu.Unlock()
	p.done()
}
