package host

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// courier carries the deliveries of a shard's post.Office. The shard's lock guards its fields.
type courier struct {
	s        *ownedShard
	watching bool         // a timer will call watchRetries
	crowded  bool         // a timer will look for slow deliveries
	slow     atomic.Int64 // post.Office.Slow, for the other shards
	// overdue has the bundles for this shard that have reported all but their last event.
	overdue map[messageID]*bundle
}

// errand is a delivery for one of the host's workers. A new goroutine would have to grow its stack
// for each message.
type errand struct {
	by *courier
	post.Delivery
}

// carry makes a delivery, and then others while there are some.
func (p *courier) carry(d *post.Delivery) {
	s := p.s
	h, office := s.h, s.work.office
	for more := true; more; {
		report, err := p.callReceiver(d)
		pause, busy := post.BusyPause(err, rand.Float64())
		if busy { // before the delivery ends, or the receiver's next line would try at once
			_ = sleep.For(h.posting, pause)
		}
		if s.over.Load() {
			return
		}
		from := d.From
		to := d.To
		done := 0
		tries := 0
		s.mu.Lock()
		if busy {
			office.Postpone(d)
		} else if err == nil {
			done, tries = office.Settle(d, report, afterMilli(), rand.Float64())
			h.counts.messagesDelivered.Add(uint64(done))
			if cl := h.classes[from.Class]; cl != nil && from.Class == to.Class {
				cl.ownMessages.Add(uint64(done))
			}
		} else {
			report.Error = textOf(err)
			tries = office.Failed(d, afterMilli(), report.Error, rand.Float64())
		}
		failed := err != nil && !busy || report.Error != ""
		if failed {
			h.counts.messagesFailed.Add(1)
			p.watchRetries()
		}
		out := s.savePost(nil, failed)
		*d, more = office.Next()
		s.dispatch()
		s.applyLocked(out)
		s.do(out)
		if tries == 1 { // doctor reports those that go on failing
			h.log.Warn("a message failed", "effect", "it is retried", "object", from, "to", to,
				"error", report.Error)
		}
	}
}

// callReceiver succeeds if the receiver has a receipt for the first message of d.
func (p *courier) callReceiver(d *post.Delivery) (report post.Report, _ error) {
	h := p.s.h
	method, arg, err := d.Pack(p.s.lease)
	if err != nil {
		return report, err
	}
	if h.opts.Objects == nil {
		return report, errors.New("this host cannot call other objects")
	}
	ctx, cancel := context.WithTimeout(h.posting, deliveryTime)
	defer cancel()
	err = h.opts.Objects(d.To).Call(ctx, post.MethodPrefix+method, arg, &report)
	return report, err
}

// watchRetries frees the retries that a wrong clock has set: now, and each minute while messages
// fail, because the clock may be corrected while the node runs. Call it with the lock held, and
// dispatch afterwards.
func (p *courier) watchRetries() {
	s := p.s
	if p.watching || s.over.Load() || !s.work.office.PullInRetries(nowMilli()) {
		return
	}
	p.watching = true
	time.AfterFunc(time.Minute, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		p.watching = false
		p.watchRetries()
		s.dispatch()
	})
}

const (
	slowLook = 200 * time.Millisecond // a delivery is slow if two looks find it
	// maxSlow bounds the slow deliveries of a node. They are calls, and must leave the node's
	// client room for those of objects.
	maxSlow = 8192
)

// watchSlow frees the places of slow deliveries while others wait for one. Call it with the lock
// held.
func (p *courier) watchSlow() {
	s, office := p.s, p.s.work.office
	p.slow.Store(int64(office.Slow()))
	if p.crowded || !office.IsCrowded() {
		return
	}
	p.crowded = true
	time.AfterFunc(slowLook, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		room := int64(maxSlow)
		s.h.each(func(other *ownedShard) { room -= other.work.courier.slow.Load() })
		office.MarkSlow(int(room))
		p.slow.Store(int64(office.Slow()))
		p.crowded = false
		s.dispatch()
	})
}
