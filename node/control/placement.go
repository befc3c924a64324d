package control

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/ringfence/ringfence/ring"
)

// placement computes in the background where replicas belong. With many members that takes seconds.
// The sequencer calls find under its lock, and the goroutine that renews leases may be waiting for
// that lock.
type placement struct {
	done func() // called when a result is ready

	mu     sync.Mutex
	busy   bool
	input  string // of the result; "" if there is none
	placed [][]ring.NodeID
	err    error
}

var errPlacing = errors.New("the placement of replicas is being computed")

// placeInBackground returns the plan for one tenure. Its functions return errPlacing until their
// result is ready.
func placeInBackground(plan ring.PlanConfig, done func()) ring.PlanConfig {
	p := &placement{done: done}
	inZones := plan.PlaceInZones
	if inZones == nil {
		inZones = ring.PlaceInZones
	}
	plan.PlaceInZones = func(r *ring.Ring, members []ring.NodeID,
		z ring.Zones) ([][]ring.NodeID, error) {
		members, z = slices.Clone(members), maps.Clone(z)
		return p.find(fmt.Sprint(members, z),
			func() ([][]ring.NodeID, error) { return inZones(r, members, z) })
	}

	place := plan.Place
	if place == nil {
		place = ring.PlaceFor
	}
	plan.Place = func(r *ring.Ring, members []ring.NodeID) ([][]ring.NodeID, error) {
		members = slices.Clone(members)
		return p.find(fmt.Sprint(members),
			func() ([][]ring.NodeID, error) { return place(r, members) })
	}
	return plan
}

// find returns the result of compute, or errPlacing until it is ready. It returns each placement
// only once: a placement starts from a ring, and would undo the moves of a much later one.
func (p *placement) find(input string,
	compute func() ([][]ring.NodeID, error)) ([][]ring.NodeID, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.input == input {
		if p.err == nil {
			p.input = ""
		}
		return p.placed, p.err
	}
	if !p.busy {
		p.busy = true
		go func() {
			placed, err := compute()
			p.mu.Lock()
			p.busy = false
			p.input = input
			p.placed = placed
			p.err = err
			p.mu.Unlock()
			p.done()
		}()
	}
	return nil, errPlacing
}
