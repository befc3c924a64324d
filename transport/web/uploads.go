package web

import (
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/util/memory"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

const (
	// maxUploads is the budget of a port without Workers, whose browsers can still reach a
	// JavaScript class through /v1/objects/.
	maxUploads = 512 << 20

	turnTime     = time.Minute      // how long an upload waits behind others
	promiseTime  = 10 * time.Second // how long it waits for the budget, once it has a promise
	patienceTime = 5 * time.Second  // how long a quick upload waits behind slow ones
	recheckEvery = 250 * time.Millisecond
)

// uploads has the messages above maxMessage, from their first piece beyond it to the end of their
// event. It charges them to the budget of Workers. shares decides which of them may grow.
type uploads struct {
	mu      sync.Mutex
	account handshake.Account
	list    []*upload // the oldest first
}

// upload is a message of uploads, whose lock guards it.
type upload struct {
	share
	stop    func()        // closes its socket as too slow; it does not block
	granted chan struct{} // has capacity 1
	since   time.Time     // when it began to wait or to read a piece, or got its promise
	slow    bool          // its last piece took longer than standTime
	settled bool          // it is whole, or has been stopped
}

// openAccount returns the account for the uploads of a port.
func openAccount(pages http.Handler) handshake.Account {
	if b, ok := pages.(handshake.Budget); ok {
		return b.OpenAccount()
	}
	// The largest message fits four times, which it needs to be received and sent on.
	return &fixedAccount{int(memory.Pool(maxUploads, maxUploads/4))}
}

// fixedAccount shares its room with nobody. The lock of uploads guards it.
type fixedAccount struct{ room int }

func (a *fixedAccount) Room() int     { return a.room }
func (a *fixedAccount) Add(n int)     { a.room -= n }
func (a *fixedAccount) Release(n int) { a.room += n }
func (a *fixedAccount) CountRefusal() {}

// add begins an upload, which holds nothing yet.
func (p *uploads) add(stop func()) *upload {
	p.mu.Lock()
	defer p.mu.Unlock()
	u := &upload{stop: stop, granted: make(chan struct{}, 1)}
	p.list = append(p.list, u)
	return u
}

// grow waits until u may hold size bytes. Its last piece has taken the time took. The wait ends
// early once isShut reports true.
func (p *uploads) grow(u *upload, size int, took time.Duration, isShut func() bool) error {
	p.mu.Lock()
	u.wants, u.slow, u.since = size-u.held, took > standTime, time.Now()
	p.grantPieces()
	p.mu.Unlock()
	// Others use the budget too, and tell nobody when they free it.
	tick := time.NewTicker(recheckEvery)
	defer tick.Stop()
	for {
		select {
		case <-u.granted:
			return nil
		case <-tick.C:
			if isShut() {
				return refusedMessage{noMemory}
			}
			if !p.recheck(u) {
				p.account.CountRefusal()
				return refusedMessage{noMemory}
			}
		}
	}
}

// recheck tries again to grant the piece that u waits for. It returns false if u must give up.
func (p *uploads) recheck(u *upload) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.grantPieces()
	waited := time.Since(u.since)
	switch {
	case u.wants == 0:
		return true
	case u.promised:
		return waited < promiseTime
	case !u.slow && waited >= patienceTime:
		p.stopSlow()
	}
	return waited < turnTime
}

// stopSlow takes the promises back that slow uploads hold. Call it with the lock held.
func (p *uploads) stopSlow() {
	for _, u := range p.list {
		stands := u.wants == 0 && time.Since(u.since) > standTime
		if u.promised && !u.settled && (u.slow || stands) {
			u.settled = true
			u.stop()
		}
	}
}

// grantPieces wakes the uploads that may grow: quick ones before slow ones, and else the oldest
// first. Call it with the lock held.
func (p *uploads) grantPieces() {
	all := shares{room: p.account.Room()}
	for _, u := range p.list {
		all.count(&u.share)
	}
	for _, slow := range []bool{false, true} {
		for _, u := range p.list {
			if u.wants == 0 || u.slow != slow {
				continue
			}
			before := u.share
			all.grant(&u.share)
			if u.share != before {
				u.since = time.Now()
			}
			if u.wants == 0 {
				p.account.Add(before.wants)
				u.granted <- struct{}{}
			}
		}
	}
}

// complete notes that u has been read to its end. u may be nil.
func (p *uploads) complete(u *upload) {
	if u == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	u.settled = true
}

// release gives the memory of u back. u may be nil.
func (p *uploads) release(u *upload) {
	if u == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.list = slices.DeleteFunc(p.list, func(v *upload) bool { return v == u })
	p.account.Release(u.held)
	p.grantPieces()
}
