package mail

import (
	"context"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

// vacancyPause lets the relay notice that a connection has ended.
const vacancyPause = 100 * time.Millisecond

// A crowd lets conversations take turns at a relay that limits its connections.
//
// Each conversation that the relay serves leaves a vacancy, and a refused one needs a vacancy to
// try again. So a relay that refuses everybody gets no second attempt, and the refused give up as
// soon as no connection is open.
type crowd struct {
	mu      sync.Mutex
	changed sync.Cond

	open, waiting int // conversations
	vacancies     int
}

func newCrowd() *crowd {
	c := new(crowd)
	c.changed.L = &c.mu
	return c
}

// run calls converse, and repeats it while the relay is full but serves others, until ctx ends.
func (c *crowd) run(ctx context.Context, converse func() *failure) *failure {
	c.change(func() { c.open++ })
	for {
		f := converse()
		if f == nil || !f.isRelayFull() {
			c.leave(f == nil || f.reply() != nil)
			return f
		}

		if !c.awaitVacancy(ctx) {
			return f
		}
		if sleep.For(ctx, vacancyPause) != nil {
			c.leave(true) // passes the vacancy on
			return f
		}
	}
}

func (c *crowd) leave(leavesVacancy bool) {
	c.change(func() {
		c.open--
		if leavesVacancy {
			c.vacancies++
		}
	})
}

// awaitVacancy ends a refused conversation, and reports whether it has opened the next.
func (c *crowd) awaitVacancy(ctx context.Context) (ok bool) {
	defer context.AfterFunc(ctx, func() { c.change(func() {}) })()
	c.change(func() {
		c.open--
		c.waiting++
		for c.vacancies == 0 && c.open > 0 && ctx.Err() == nil {
			c.changed.Wait()
		}

		c.waiting--
		if ok = c.vacancies > 0; ok {
			c.vacancies--
			c.open++
		}
	})
	return ok
}

// change calls f under the lock, and wakes the waiting. It drops the vacancies that nobody can use,
// or yesterday's messages would pay for attempts at a relay that has since died.
func (c *crowd) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
	c.vacancies = min(c.vacancies, c.open+c.waiting)
	c.changed.Broadcast()
}
