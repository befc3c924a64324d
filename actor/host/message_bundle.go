package host

import (
	"cmp"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/retry"
)

// reportAfter is how long the messages of a bundle that are done wait for a slow one behind them.
// Until the report, their sender shows them as waiting, and blames the first for any delay.
const reportAfter = 250 * time.Millisecond

// bundle is the receiver's side of a delivery that gets a post.Report. Each message is an event of
// its own. It goes to the end of the mailbox when the one before it has a result, without waiting
// for that commit. So a caller never finds more than one message of a line ahead of it.
type bundle struct {
	s         *ownedShard
	object    actor.ID
	envelopes []post.Envelope
	bytes     int // charged to the node

	// The shard's lock guards the rest.
	call     *Call           // waits for the report; nil: none does
	since    time.Duration   // when post.BundleTime began, by Host.clock
	events   []*messageEvent // that were delivered
	open     int             // events without an answer
	done     int             // the first so many have succeeded
	reported int             // those of them that a report has named
	report   post.Report
	timer    *time.Timer
	overdue  bool // reportAfter has passed
	keeps    bool // it counts in crashRecord.kept
}

// messageID names a message in all clusters.
type messageID struct {
	post.Origin
	post.Seq
}

func idOf(e *post.Envelope) messageID { return messageID{e.Origin, e.Seq} }

// nextRun makes the event of the next message.
func (b *bundle) nextRun(cl *class) *run {
	e := &messageEvent{env: b.envelopes[len(b.events)], bundle: b}
	e.Call = &Call{Object: b.object, Respond: func(res *Result) { b.noteAnswer(e, res) }}
	r := e.newRun(b.s, cl)
	if len(b.events) > 0 {
		// The answers that wait for their commits must not fill the mailbox.
		e.before, r.Free = b.events[len(b.events)-1], true
	}
	b.events = append(b.events, e)
	b.open++
	return r
}

// deliverNext puts the message after e into the mailbox, if there is time for it. e has a result,
// and its event r still has the turn. b may be nil.
func (b *bundle) deliverNext(e *messageEvent, r *run) {
	if b == nil {
		return
	}
	s, now := b.s, b.s.h.clock()
	s.mu.Lock()
	if began := time.Duration(e.began.Load()) - 1; began >= 0 {
		b.report.AddRun(now - began)
		if r.onProbation && !b.keeps {
			b.since = began // with a slow log, the wait for the record would use up each bundle
		}
	}
	late := b.overdue || now-b.since >= post.BundleTime
	if e.answer != nil || b.reported > 0 || len(b.events) == len(b.envelopes) || late {
		s.mu.Unlock()
		return
	}
	if r.onProbation && !b.keeps {
		b.keeps = true
		s.probation.records[b.object].kept++
	}
	if b.timer == nil {
		b.timer = time.AfterFunc(reportAfter, func() {
			s.mu.Lock()
			b.overdue = true
			b.sendReport()
		})
	}
	next := b.nextRun(r.class)
	s.mu.Unlock()
	if a, next := s.deliver(next); next != nil {
		s.h.spawn(a, next)
	}
}

func (b *bundle) noteAnswer(e *messageEvent, res *Result) {
	b.s.mu.Lock()
	e.answer = res
	for ; b.done < len(b.events); b.done++ {
		if res := b.events[b.done].answer; res == nil || res.Err != nil {
			break
		}
	}
	if b.open--; b.open == 0 {
		b.s.h.bytes.Add(-int64(b.bytes))
		if id := idOf(&e.env); b.s.work.courier.overdue[id] == b {
			delete(b.s.work.courier.overdue, id)
		}
		if b.timer != nil {
			b.timer.Stop()
		}
	}
	b.sendReport()
}

// sendReport answers the delivery if all events are answered, or all but a slow one. Call it with
// the lock held, which it releases.
func (b *bundle) sendReport() {
	s, c, last := b.s, b.call, b.events[len(b.events)-1]
	early := b.overdue && b.reported == 0 && b.open == 1 && b.done == len(b.events)-1 &&
		!last.hasReceipt()
	if c == nil || b.open > 0 && !early {
		s.mu.Unlock()
		return
	}
	res, report := *b.events[b.reported].answer, b.report
	report.Followers = b.done - b.reported - 1
	if early {
		s.work.courier.overdue[idOf(&last.env)] = b
	} else if b.done < len(b.events) {
		// A message that has not begun comes again at once. Another owner may be able to run it.
		if e := b.events[b.done]; e.began.Load() != 0 {
			report.Error = cmp.Or(retry.Cut(textOf(e.answer.Err)), "it has failed")
		}
	}
	b.call, b.reported, b.report = nil, b.done, post.Report{}
	var buf acts
	out := buf[:0]
	if b.keeps {
		b.keeps = false
		x := s.probation.records[b.object]
		x.kept--
		out = x.noteEnd(out, s, b.object)
	}
	s.applyLocked(out)
	s.do(out)
	if res.Err == nil {
		res.Encoding = uint8(codec.EncodingMsgpack)
		res.Value, _ = actor.Marshal(report) // numbers and valid text
	}
	c.Respond(&res)
}

// joinOverdue lets c wait for the event of its first message, if a report has left that behind. A
// second event would repeat a failure at once, or fail because the first still runs.
func (p *courier) joinOverdue(c *Call, first *post.Envelope) bool {
	p.s.mu.Lock()
	defer p.s.mu.Unlock()
	b := p.overdue[idOf(first)]
	if b == nil {
		return false
	}
	delete(p.overdue, idOf(first))
	b.call = c
	return true
}
