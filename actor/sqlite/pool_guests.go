package sqlite

import (
	"math/rand/v2"
	"slices"

	"github.com/ringfence/ringfence/actor/sqlite/resources"
)

// Most databases that come to a full pool are guests: the next one of their class takes their
// engine. So a few engines serve them all, and stay in the processor's cache, whereas the oldest
// engine is the coldest. The other databases keep their pages meanwhile.
//
// Guests outlast the shortage. Otherwise each evicted object would make room for a new engine,
// which costs several times as much as a move, and is rarely used again.
const (
	maxGuests = 16
	// One database in stayEvery stays instead, in the place of the oldest if need be. So one that is
	// used often soon has an engine of its own.
	stayEvery = 32
)

// takeEngine returns the engine of a guest, or else makes room if the pool is full. If next may use
// the engine, it takes the place of its database. Call it with the lock of next held.
func (p *openDatabases) takeEngine(next *DB) *engine {
	var room [maxGuests]*DB
	guests, stays := p.arrive(room[:0])
	for _, db := range slices.Backward(guests) {
		if e := p.takeFromGuest(db, next); e != nil {
			return e
		}
	}

	for db := range p.surplus(1) {
		if db.mayPassTo(next) {
			return p.pass(db, next, stays)
		}
		db.close()
		break
	}
	return nil
}

// arrive appends the guests whose engines the next database may take.
func (p *openDatabases) arrive(guests []*DB) (_ []*DB, stays bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	// Guests would let an idle database keep a larger cache, in the room of many engines.
	if p.caches.Load() > 0 || rand.N(stayEvery) == 0 {
		return nil, true
	}
	return append(guests, p.guests...), false
}

func (p *openDatabases) takeFromGuest(db, next *DB) *engine {
	if db.state.ID().Class != next.state.ID().Class || !db.mu.TryLock() {
		return nil
	}
	defer db.mu.Unlock()

	// An event that still runs would probably want the engine back for its next statement.
	if !db.isIdle() || db.host.Running(db.sessions.current.event) || !db.mayPassTo(next) {
		return nil
	}
	return p.pass(db, next, false)
}

// pass gives next the place of db, and returns its engine. Call it with both locks held.
func (p *openDatabases) pass(db, next *DB, stays bool) *engine {
	db.releaseCache()
	next.size, db.size = db.size, 0
	resources.Add(0, -1)
	resources.Add(0, 1) // which counts an opening

	p.mu.Lock()
	defer p.mu.Unlock()
	p.forget(db)
	p.all[next] = struct{}{}
	if !stays {
		if len(p.guests) == maxGuests {
			p.guests = slices.Delete(p.guests, 0, 1)
		}
		p.guests = append(p.guests, next)
	}
	return db.giveEngine()
}
