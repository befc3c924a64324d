package host

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
)

// mailboxClock is the tenure.Clock of a shard. The shard's lock guards it.
type mailboxClock struct {
	s     *ownedShard
	timer *time.Timer
}

// farDeadline is as good as none. Sums of times would overflow with the farthest ones.
const farDeadline = 24 * time.Hour

func (c *mailboxClock) Now() time.Duration { return c.s.h.clock() }

func (c *mailboxClock) Describe(ev *tenure.Event) (method string, deadline time.Duration) {
	r, h := ev.Data.(*run), c.s.h
	switch r.kind.(type) {
	case *Call, *socketEvent:
		// The family's own calls continue a response that has begun. A refusal would cut it off.
		family := r.class.Options().Family
		own := family != nil && family.Quiet(r.call.Method)
		if at := r.call.Deadline; !at.IsZero() && !own && time.Until(at) < farDeadline {
			deadline = max(at.Sub(h.began), 1)
		}
	}
	return r.call.Method, deadline
}

func (c *mailboxClock) SenderOf(ev *tenure.Event) actor.ID {
	return ev.Data.(*run).kind.(*messageEvent).env.From
}

func (c *mailboxClock) ReviewAt(at time.Duration) {
	wait := min(at-c.Now(), time.Minute) // the timer keeps a lost shard in memory
	if c.timer != nil {
		c.timer.Reset(wait)
		return
	}
	c.timer = time.AfterFunc(wait, func() {
		c.s.mu.Lock()
		out := c.s.t.Review(nil)
		c.s.applyLocked(out)
		c.s.do(out)
	})
}

// refusals counts the events that mailboxes have refused for load.
type refusals struct{ full, early, expired, busy atomic.Uint64 }

var loadTexts = map[tenure.Why]string{tenure.WhyCount: textCount, tenure.WhyBytes: textBytes,
	tenure.WhyAge: textAge, tenure.WhyRate: textRate, tenure.WhyBusy: textCount,
	tenure.WhyLate: textAge + " The call could not finish before its deadline; call again later."}

// refuse counts a refusal for a reason in loadTexts, and returns its error.
func (c *refusals) refuse(r *run, why tenure.Why) *actor.Error {
	switch why {
	case tenure.WhyLate:
		c.early.Add(1)
	case tenure.WhyBusy:
		c.busy.Add(1)
	default:
		c.full.Add(1)
	}
	err := overloaded(r.Object, loadTexts[why])
	err.RetryAfter = r.RetryAfter()
	return err
}

// MailboxStats says how the objects of a node keep up with their events.
type MailboxStats struct {
	Full    uint64 // calls that a limit of their mailbox has refused
	Early   uint64 // calls that were refused because they could not finish in time
	Expired uint64 // events whose time ran out behind a single other event
	Busy    uint64 // deliveries of messages that were told to come again

	Waiting int           // events that wait to begin
	Delay   time.Duration // the longest present wait of a call
	Crowded []Crowded     // the worst ten: by refusals, and then by delay
}

// Crowded is an object that refuses calls, or where an event has waited for 100 ms.
type Crowded = tenure.Crowd

// Mailboxes returns the state of h's mailboxes. It takes each shard's lock for a moment.
func (h *Host) Mailboxes() MailboxStats {
	c := &h.counts.mailbox
	m := MailboxStats{Full: c.full.Load(), Early: c.early.Load(), Expired: c.expired.Load(),
		Busy: c.busy.Load()}
	h.each(func(s *ownedShard) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.t.EachCrowd(func(c Crowded) {
			m.Waiting, m.Delay = m.Waiting+c.Calls+c.Messages, max(m.Delay, c.Delay)
			if c.Refused > 0 || max(c.Delay, c.MessageDelay) >= 100*time.Millisecond {
				c.Object = rootOf(c.Object)
				m.Crowded = append(m.Crowded, c)
			}
		})
	})
	m.Crowded = slices.DeleteFunc(m.Crowded,
		func(c Crowded) bool { return h.reserved(c.Object.Class) })
	slices.SortFunc(m.Crowded, func(a, b Crowded) int {
		return cmp.Or(cmp.Compare(b.Refused, a.Refused), cmp.Compare(b.Delay, a.Delay),
			cmp.Compare(a.Object.Class, b.Object.Class), cmp.Compare(a.Object.Key, b.Object.Key))
	})
	m.Crowded = m.Crowded[:min(len(m.Crowded), 10)]
	return m
}
