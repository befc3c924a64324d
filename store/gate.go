package store

import "sync/atomic"

// gate counts the users of something that can be closed. Pebble panics if it is used after its
// Close. With a gate, a late user gets ErrClosed, and Close waits for the present users. Unlike an
// RWMutex, a gate may be entered again by a user that is already inside.
type gate struct {
	state atomic.Int64 // number of users, plus gateClosed when closed
	done  chan struct{}
}

const gateClosed int64 = 1 << 62

func newGate() *gate { return &gate{done: make(chan struct{})} }

func (g *gate) enter() bool {
	for {
		s := g.state.Load()
		if s >= gateClosed {
			return false
		}
		if g.state.CompareAndSwap(s, s+1) {
			return true
		}
	}
}

func (g *gate) leave() {
	if g.state.Add(-1) == gateClosed {
		close(g.done)
	}
}

// close lets no more users enter and waits until all have left. It returns false if the gate was
// already closed.
func (g *gate) close() bool {
	for {
		s := g.state.Load()
		if s >= gateClosed {
			return false
		}
		if g.state.CompareAndSwap(s, s+gateClosed) {
			if s > 0 {
				<-g.done
			}
			return true
		}
	}
}
