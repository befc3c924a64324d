package post

import (
	"time"

	"github.com/ringfence/ringfence/actor"
)

// Backlog describes the messages of one class of senders that could leave, and have not.
type Backlog struct {
	From, To actor.ID      // of the oldest
	Late     time.Duration // how long that one has waited under this owner
	Waiting  int
	Flying   int // deliveries under way
}

// MeasureWaits gives the Office the time since it was opened. Only Backlogs depends on that.
func (o *Office) MeasureWaits(age func() time.Duration) { o.age = age }

// Backlogs returns the backlog of each class. Lines that are held or fail do not count.
func (o *Office) Backlogs() map[string]Backlog {
	all, now := map[string]Backlog{}, o.age()
	for _, l := range o.lines {
		n, waiting := l.items.First, l.count
		if n == nil || n.Value.failure.Tries > 0 || o.isHeld(l.from) {
			continue
		}
		b := all[l.from.Class]
		if l.flying {
			n, waiting = n.Next, waiting-1
			b.Flying++
		}
		if n != nil && n.Value.applied {
			if late := now - max(n.Value.added, l.resumed); late >= b.Late {
				b.From, b.To, b.Late = l.from, l.to, late
			}
			b.Waiting += waiting
		}
		all[l.from.Class] = b
	}
	return all
}
