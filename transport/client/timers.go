package client

import (
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// timerLists is the number of lists that share a client's calls, so that callers rarely wait for
// the lock of a list.
const timerLists = 8

// timerList ends calls without a deadline of their own after Options.Timeout. All have the same
// timeout, so the list is in order of deadlines, and one timer, for the first call, is enough.
type timerList struct {
	mu          sync.Mutex
	first, last *call
	timer       *time.Timer
	armed       bool
}

// timed is the part of a call that belongs to its timerList.
type timed struct {
	list           *timerList // nil if the call was never in a list
	removed        bool       // no longer in the list
	earlier, later *call
}

func (l *timerList) add(c *call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.list, c.earlier = l, l.last
	if l.last != nil {
		l.last.later = c
	} else {
		l.first = c
	}
	l.last = c
	if !l.armed {
		l.arm()
	}
}

// remove removes a completed call.
func (l *timerList) remove(c *call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unlink(c)
}

func (l *timerList) unlink(c *call) {
	if c.removed {
		return
	}
	c.removed = true
	if c.earlier != nil {
		c.earlier.later = c.later
	} else {
		l.first = c.later
	}
	if c.later != nil {
		c.later.earlier = c.earlier
	} else {
		l.last = c.earlier
	}
	c.earlier, c.later = nil, nil
}

// arm sets the timer for the first call. If that call completes early, the timer stays as it is.
// The caller holds the lock.
func (l *timerList) arm() {
	d := time.Until(l.first.deadline)
	if l.timer == nil {
		l.timer = time.AfterFunc(d, l.fire)
	} else {
		l.timer.Reset(d)
	}
	l.armed = true
}

// fire ends the calls whose deadline has passed.
func (l *timerList) fire() {
	var over []*call
	l.mu.Lock()
	now := time.Now()
	for l.first != nil && !now.Before(l.first.deadline) {
		over = append(over, l.first)
		l.unlink(l.first)
	}
	l.armed = false
	if l.first != nil {
		l.arm()
	}
	l.mu.Unlock()
	for _, c := range over {
		c.ref.giveUp(c, actor.CodeDeadline)
	}
}

func (l *timerList) stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer != nil {
		l.timer.Stop()
	}
}
