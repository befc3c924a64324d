package post

import (
	"cmp"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/store/shard"
)

// Delivery is a message that is to leave now, and perhaps the next ones of its line. End it with
// Office.Settle, Office.Done or Office.Failed.
type Delivery struct {
	Ref
	To     actor.ID
	Record []byte // the message's record; nil: read it under Ref.Key
	after  Seq
	again  bool
	item   *item

	followers []Delivery
	room      int // bytes of the bundle
}

// Envelope returns what to send. record is the message's record.
func (d *Delivery) Envelope(record []byte) (Envelope, error) {
	m, err := DecodeMessage(record)
	m.Trace = cmp.Or(m.Trace, d.item.trace)
	return Envelope{From: d.From, Seq: d.Seq, After: d.after, Again: d.again, Message: m}, err
}

// Pause stops or continues deliveries.
func (o *Office) Pause(paused bool) { o.paused = paused }

// head returns the message of a line that may leave now, or nil.
func (o *Office) head(l *line) *item {
	if l.flying || l.items.First == nil {
		return nil
	}
	it := l.items.First.Value
	if !it.applied || it.waits || it.leaving || o.isHeld(l.from) {
		return nil
	}
	return it
}

// consider queues a line that has become ready, and forgets one that has become empty.
func (o *Office) consider(l *line) {
	r := l.receiver
	switch {
	case l.queued || l.flying:
	case l.items.First == nil && o.lines[l.pair] == l:
		delete(o.lines, l.pair)
		o.traffic.leaveOutlet(l)
		if r.lines--; r.lines == 0 {
			delete(o.receivers, l.to)
		}
	case o.head(l) != nil:
		o.traffic.queueLine(l)
	}
}

// Next returns the next message to deliver. Classes take turns, and so do their senders.
func (o *Office) Next() (Delivery, bool) {
	for !o.paused {
		l := o.traffic.pickLine()
		if l == nil {
			break
		}
		it := o.beginDelivery(l)
		o.traffic.offerOutlet(l.outlet)
		if it == nil {
			continue
		}
		d := it.delivery()
		o.addFollowers(&d)
		o.uncache(it)
		return d, true
	}
	return Delivery{}, false
}

// beginDelivery returns the message that leaves in the turn of l, or nil.
func (o *Office) beginDelivery(l *line) *item {
	r, it := l.receiver, o.head(l)
	if r.expected == l {
		r.expected = nil
	}
	switch {
	case it == nil: // it was removed or held since
		l.queued = false
		o.traffic.unparkLine(r)
		o.consider(l)
	case r.flying >= maxFlyingReceiver, r.expected != nil && r.flying == maxFlyingReceiver-1:
		r.parkLine(l)
		return nil
	default:
		l.queued, l.flying = false, true
		r.flying++
		o.flying++
		o.traffic.takePlace(l)
	}
	return it
}

func (it *item) delivery() Delivery {
	return Delivery{Ref: it.Ref, To: it.line.to, Record: it.record, after: it.after(),
		again: it.again && it.line.cleared < BundleTime, item: it}
}

// after returns Envelope.After. Other shards may have messages of another origin, so the delivery
// of such a message says nothing about any other.
func (it *item) after() Seq {
	switch before := it.ofReceiver.Prev; {
	case !it.own:
		return Seq{it.Token, it.Count - 1}
	case before != nil:
		return before.Value.Seq
	}
	return Seq{}
}

// Done notes that the receiver has a receipt for the first message.
func (o *Office) Done(d *Delivery) { o.Settle(d, Report{}, 0, 0) }

func (o *Office) finish(it *item) {
	if !it.gone {
		o.unsave(it)
		o.remove(it)
	}
}

// Failed notes that a delivery has no result. The line waits until Retry. Failed returns how often
// the message has failed, or 0 if it was removed meanwhile.
func (o *Office) Failed(d *Delivery, now int64, text string, jitter float64) (tries int) {
	for i := range d.followers {
		d.followers[i].item.again = true
	}
	tries = o.fail(d.item, now, text, jitter)
	o.landed(d.item.line)
	return tries
}

func (o *Office) fail(it *item, now int64, text string, jitter float64) (tries int) {
	it.again, it.line.cleared = true, 0
	if it.gone {
		return 0
	}
	it.failure, it.waits = it.failure.After(now, text, jitter), true
	o.failing[it] = struct{}{}
	o.unsave(it)
	return it.failure.Tries
}

func (o *Office) landed(l *line) {
	l.flying = false
	l.receiver.flying--
	o.flying--
	o.traffic.freePlace(l)
	o.consider(l)
}

// Retry notes that a message's entry in the due index, for the time at, has fallen due.
func (o *Office) Retry(r Ref, at int64) {
	if it := o.items[r]; it != nil && it.failure.Retry == at {
		it.waits, it.line.resumed = false, o.age()
		o.consider(it.line)
	}
}

// PullInRetries lets the messages leave whose retry is further away than any delay. A clock that
// was ahead has set those. It reports whether any message has failed.
func (o *Office) PullInRetries(now int64) (failing bool) {
	var far []*item
	for it := range o.failing {
		if it.waits && it.failure.Retry > now+retry.Delay(it.failure.Tries, 1)+clockSlack {
			far = append(far, it)
		}
	}
	slices.SortFunc(far, func(a, b *item) int { return a.Number.compare(b.Number) })
	for _, it := range far {
		o.Retry(it.Ref, it.failure.Retry)
	}
	return len(o.failing) > 0
}

// clockSlack is how far the clocks of two owners may differ without being wrong.
const clockSlack = 10_000

func (o *Office) unsave(it *item) {
	if !it.unsaved {
		it.unsaved = true
		o.unsaved = append(o.unsaved, it)
	}
}

// maxSaved bounds the messages in one batch of Unsaved.
const maxSaved = 512

// HasUnsaved reports whether Unsaved has anything.
func (o *Office) HasUnsaved() bool { return len(o.unsaved) > 0 }

// Unsaved returns a batch that removes messages that are done, and stores failures. Call Saved if
// the batch is submitted, before any other method but Stamp and Submitted. Nothing waits for these
// writes but retries: if they are lost, the next owner delivers again.
func (o *Office) Unsaved() (ws []shard.Write) {
	for _, it := range o.unsaved[:min(len(o.unsaved), maxSaved)] {
		switch {
		case it.leaving: // a failure that is stored now would outlast its message
		case it.gone:
			ws = it.removal(ws, it.indexed)
		default:
			ws = it.failureWrites(ws, &it.failure, it.indexed)
		}
	}
	return ws
}

// Saved notes that the batch of Unsaved was submitted.
func (o *Office) Saved() {
	n := min(len(o.unsaved), maxSaved)
	for _, it := range o.unsaved[:n] {
		it.unsaved, it.indexed = false, it.failure.Retry
	}
	o.unsaved = slices.Delete(o.unsaved, 0, n)
}

// Removal returns the writes that remove a message, or nil if it does not wait. Submit them before
// any other batch.
func (o *Office) Removal(r Ref) []shard.Write {
	if it := o.items[r]; it != nil && !it.leaving {
		return it.removal(nil, it.indexed)
	}
	return nil
}

// RemovalOfAll is Removal for all messages of a sender.
func (o *Office) RemovalOfAll(from actor.ID) (ws []shard.Write) {
	if s := o.senders[from]; s != nil {
		for n := s.items.First; n != nil; n = n.Next {
			ws = n.Value.removal(ws, n.Value.indexed)
		}
	}
	return ws
}

// RemovalOfNewest is Removal for the last n messages of a sender.
func (o *Office) RemovalOfNewest(from actor.ID, n int) (ws []shard.Write) {
	if s := o.senders[from]; s != nil {
		for at := s.items.Last; at != nil && n > 0; at, n = at.Prev, n-1 {
			ws = at.Value.removal(ws, at.Value.indexed)
		}
	}
	return ws
}

// Failing is a message whose last try has failed.
type Failing struct {
	Ref
	To actor.ID
	retry.Failure
}

// Failing returns the messages whose last try has failed, the oldest first. Those that are held
// back do not count.
func (o *Office) Failing() (out []Failing) {
	for it := range o.failing {
		if !o.isHeld(it.From) {
			out = append(out, Failing{it.Ref, it.line.to, it.failure})
		}
	}
	slices.SortFunc(out, func(a, b Failing) int { return a.Number.compare(b.Number) })
	return out
}
