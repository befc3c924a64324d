package frontend

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

const (
	// refusedAsk is how many refusals are remembered before the peer is asked whether it has read
	// them.
	refusedAsk = 4096
	// refusedMax bounds what one connection makes a node remember. Beyond it the client is told
	// to replace the connection, which fails no call. One that ignores this is cut off at
	// refusedOverdue.
	refusedMax     = 1 << 16
	refusedOverdue = 4 * refusedMax
	// refusedTime is how long refusals of local calls are kept at least. The calls of one
	// generation arrive together, so none arrives this long after a refusal.
	refusedTime = time.Minute
)

// streams keeps the order of the calls that come over one connection, or from the objects of this
// node.
//
// Once a call of a stream did not run, no later call of the same generation may run: the calls of
// one Ref would overtake one another. The client goes on with a higher generation once it has all
// replies.
type streams struct {
	f     *Frontend
	peer  peer // nil for the objects of this node
	clock peerClock
	calls atomic.Uint64 // that have arrived

	mu      sync.Mutex
	refused map[uint64]refusal // by stream
	count   atomic.Int64       // len(refused), readable without the lock
	sent    uint64             // refusals that have been sent
	askAt   int                // size of refused at which the peer is pinged
}

// peer is the sender of the calls.
type peer interface {
	// caughtUp waits until the peer has read all that was sent so far, and all its earlier calls
	// have arrived. It reports whether that succeeded.
	caughtUp() bool
	// full is called when the peer has more than refusedMax streams with refused calls.
	full(isOverdue bool)
}

type refusal struct {
	generation uint64
	at         time.Time
	sent       uint64 // its number among those that have been sent; 0 before that
	barrier    uint64 // calls behind this place must not begin, even from a mailbox; 0: none
	late       bool   // a call of the generation arrived after its deadline
}

func newStreams(f *Frontend, p peer) *streams {
	return &streams{f: f, peer: p, clock: peerClock{zero: time.Now()},
		refused: make(map[uint64]refusal), askAt: refusedAsk}
}

// delivery is one call on its way through the node.
type delivery struct {
	streams    *streams
	from       *session              // the connection that it came over
	id         uint64                // of its frame there
	done       func(transport.Reply) // takes the reply if there is no connection
	stream     uint64
	generation uint64
	place      uint64 // in the order of arrival, from 1
	event      host.Call
	shard      ring.ShardID
	certified  bool      // see host.Call
	gateway    bool      // see host.Call.FromGateway
	noRetry    bool      // see transport.Call
	late       bool      // it arrived after its deadline
	skipped    bool      // see transport.FlagSkipped
	entered    bool      // see host.SeriesOrder
	moved      bool      // see host.MoveOrder
	until      time.Time // while it waits for an owner: when it is refused
}

const textSkipped = "too much data is being sent to this node at once; try again later"

// call delivers one call to its object, or refuses it. It does not block, but may run the object's
// code if there is a lane. The reply is given once, on any goroutine, perhaps before call returns.
func (b *streams) call(c *transport.Call, d *delivery, lane *host.Lane) {
	object := actor.ID{Class: c.Class, Key: c.Key}
	d.streams, d.stream, d.generation = b, c.Stream, c.Generation
	d.event = host.Call{
		Object:      object,
		Method:      c.Method,
		Encoding:    uint8(c.Encoding),
		Arg:         c.Arg,
		Chain:       c.Chain,
		Cause:       c.Cause,
		Trace:       tracing.Decode(c.Trace),
		Waiting:     int32(c.Waiting),
		Idempotent:  c.Idempotent,
		Repeated:    c.Repeated,
		Certified:   d.certified,
		FromGateway: d.gateway,
		Caller:      (*actor.Principal)(c.Caller),
	}
	if c.AgeSeconds > 0 {
		d.event.FirstSent = uint32(max(time.Now().Unix()-int64(c.AgeSeconds), 1))
	}
	d.place, d.noRetry = b.calls.Add(1), c.NoRetry
	if d.stream != 0 && c.InSeries {
		d.event.Order = inSeries{d}
	} else if d.stream != 0 {
		d.event.Order = d
	}
	if err := object.Validate(); err != nil {
		d.fail(&actor.Error{
			Code:    actor.CodeBadArgument,
			Outcome: actor.DidNotRun,
			Message: err.Error(),
		}, 0)
		return
	}
	if b.isRefused(d) {
		d.fail(notOwner(object, "an earlier call of the same reference did not run"), 0)
		return
	}
	if d.skipped {
		d.fail(&actor.Error{Code: actor.CodeOverloaded, Outcome: actor.DidNotRun, Overloaded: true,
			RetryAfter: time.Second, Object: object, Message: textSkipped}, 0)
		return
	}
	r := b.f.cfg.Owners.Ring()
	if r == nil {
		d.fail(notOwner(object, "the cluster is forming"), 0)
		return
	}
	d.shard = r.ShardOf(c.Class, c.Key)
	if c.TimeoutMillis > 0 {
		millis := min(c.TimeoutMillis, math.MaxInt64/uint64(time.Millisecond))
		now, timeout := time.Now(), time.Duration(millis)*time.Millisecond
		if d.late = b.clock.delay(now) > timeout; d.late {
			// With this code, a client that still waits sends the call again.
			d.fail(notOwner(object, "the call arrived after its deadline"), 0)
			return
		}
		d.event.Deadline = now.Add(timeout)
	}
	d.event.Respond = d.respond
	if relay := b.f.cfg.Relay; relay != nil && relay(d.stream, &d.event) {
		return
	}
	b.f.waiting.deliver(d, lane)
}

// isRefused reports whether an earlier call of this call's generation did not run. The first call
// of a higher generation ends that.
func (b *streams) isRefused(d *delivery) bool {
	if d.stream == 0 || b.count.Load() == 0 {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	r, ok := b.refused[d.stream]
	if ok && d.generation > r.generation {
		if r.late { // The peer has read the refusal, so this call is new.
			b.clock.reset()
		}
		delete(b.refused, d.stream)
		b.count.Store(int64(len(b.refused)))
		ok = false
	}
	return ok
}

// refuse notes that a call did not run.
func (b *streams) refuse(d *delivery) {
	if full := b.recordRefusal(d, d.mayComeAgain()); full && b.peer != nil {
		b.peer.full(b.count.Load() > refusedOverdue)
	}
}

// recordRefusal ends the generation of d, and reports whether too many refusals are remembered.
// If bars is set, the later calls that wait in a mailbox are refused too.
func (b *streams) recordRefusal(d *delivery, bars bool) (full bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.refused[d.stream]
	if d.generation > r.generation {
		r.generation, r.barrier = d.generation, 0
	}
	if d.generation == r.generation && bars {
		r.barrier = min(cmp.Or(r.barrier, d.place), d.place)
	}
	r.at, r.sent, r.late = time.Now(), 0, r.late || d.late
	b.refused[d.stream] = r
	full = len(b.refused) > refusedMax
	if full && b.peer == nil {
		for stream, r := range b.refused {
			if time.Since(r.at) > refusedTime {
				delete(b.refused, stream)
			}
		}
	}
	b.count.Store(int64(len(b.refused)))
	return full
}

// replied notes that the reply to a refused call has been sent.
func (b *streams) replied(d *delivery) {
	if b.peer == nil {
		return
	}
	b.mu.Lock()
	b.sent++
	sent := b.sent
	if r, ok := b.refused[d.stream]; ok {
		r.sent = sent
		b.refused[d.stream] = r
	}
	ask := len(b.refused) >= b.askAt
	if ask {
		b.askAt = refusedMax + 1 // one ping at a time
	}
	b.mu.Unlock()
	if ask {
		b.f.background(func() { b.forget(sent) })
	}
}

// forget drops the refusals numbered up to sent, if the peer has read them. The peer then sends no
// more calls of their generations, and its earlier calls have arrived. Most refusals belong to
// references that are used only once. Without forget they would reach refusedMax and end the
// connection.
func (b *streams) forget(sent uint64) {
	caughtUp := b.peer.caughtUp()
	b.mu.Lock()
	defer b.mu.Unlock()
	for stream, r := range b.refused {
		if caughtUp && r.sent > 0 && r.sent <= sent {
			delete(b.refused, stream)
		}
	}
	b.count.Store(int64(len(b.refused)))
	b.askAt = len(b.refused) + refusedAsk
}

// maxResult leaves room for the rest of a reply. A larger frame would end the caller's connection,
// with all its other calls.
const maxResult = transport.MaxCallBody - 256

// respond replies with the host's result.
func (d *delivery) respond(res *host.Result) {
	if res.Err != nil {
		if needsProgram(res.Err) && !d.streams.f.hides(&d.event) {
			d.findRunner(res.Err)
			return
		}
		d.failWithHint(res.Err)
		return
	}
	if d.from != nil && len(res.Value) > maxResult {
		d.fail(&actor.Error{Code: actor.CodeBadArgument, Outcome: actor.Ran, Remote: true,
			Message: fmt.Sprintf("%s ran, but its result of %d bytes does not fit a reply of "+
				"%d MiB: return it in parts", d.event.Method, len(res.Value),
				transport.MaxCallBody>>20)}, 0)
		return
	}
	d.reply(&transport.Reply{
		Outcome:  uint8(actor.Ran),
		Encoding: transport.Encoding(res.Encoding),
		Result:   res.Value,
		Epoch:    ring.Epoch(res.Epoch),
		Token:    res.Token,
	})
}

// needsProgram reports whether this node's program cannot run a call, though another node's may.
func needsProgram(err *actor.Error) bool {
	switch err.Code {
	case actor.CodeUnknownClass, actor.CodeUnknownMethod, actor.CodeNewerState:
		// A constructor has found a newer database if the object was reset. No build says which
		// schema steps it has, so each node would pass the shard on to the next.
		return err.Outcome == actor.DidNotRun && !err.Relayed && !err.Reset
	}
	return false
}

// hides is host.Host.Hides. Host does not have the method, because programs may implement that.
func (f *Frontend) hides(c *host.Call) bool {
	h, ok := f.cfg.Host.(*host.Host)
	return ok && h.Hides(c)
}

// findRunner hands the shard to a node whose program can run the call, and sends the caller there.
// If there is none, it replies with err.
func (d *delivery) findRunner(err *actor.Error) {
	if d.stream != 0 {
		d.streams.refuse(d) // now: later calls of the stream must not run before this one
	}
	f := d.streams.f
	f.background(func() {
		ctx, cancel := f.ctx, context.CancelFunc(func() {})
		if !d.event.Deadline.IsZero() {
			ctx, cancel = context.WithDeadline(ctx, d.event.Deadline)
		}
		defer cancel()
		if f.cfg.FindRunner(ctx, d.shard, d.event.Object.Class, d.event.Method) {
			err = notOwner(d.event.Object,
				"the object has moved to a node whose program can run the call")
		}
		d.failWithHint(err)
	})
}

func (d *delivery) reply(p *transport.Reply) {
	if d.moved { // whatever the reply, the record of the move must not stay forever
		defer d.streams.replied(d)
	}
	if d.from != nil {
		d.from.reply(d.id, p)
		return
	}
	d.done(*p)
}

func notOwner(o actor.ID, why string) *actor.Error {
	return &actor.Error{
		Code:      actor.CodeNotOwner,
		Outcome:   actor.DidNotRun,
		Retryable: true,
		Object:    o,
		Message:   why,
	}
}

// failWithHint replies with an error. If the call did not run, the reply says who owns the shard,
// as far as this node knows.
func (d *delivery) failWithHint(err *actor.Error) {
	f := d.streams.f
	var owner ring.NodeID
	if err.Outcome == actor.DidNotRun {
		h := f.ownerHint(d.shard)
		if next := ring.NodeID(f.next[d.shard].Load()); next != 0 && h.Node == f.cfg.Node {
			// A client believes the highest token. The next owner's will be higher than this one by
			// more than one, because the release lies between. So the client believes this hint
			// rather than the old owner's, and the next owner rather than this hint.
			h.Node, err.Token, err.Epoch = next, uint64(h.Token)+1, uint64(h.Epoch)
		}
		if h.Node != f.cfg.Node {
			owner = h.Node
			if err.Token == 0 {
				err.Token, err.Epoch = uint64(h.Token), uint64(h.Epoch)
			}
		}
	}
	d.fail(err, owner)
}

// fail replies with an error.
//
// The refusal is recorded before the reply leaves: the client may send the next call of its
// generation at once, and that must not run. A call with an idempotency key counts as one that did
// not run if its client will send it again.
//
// No client sends a call again that was refused for load or for its deadline, so nothing can
// overtake it. Records of those would reach refusedMax in an overload, and end the connection.
// But a call with a key is sent again if its refusal is lost, so that one is recorded.
func (d *delivery) fail(err *actor.Error, owner ring.NodeID) {
	again := d.mayComeAgain() && err.Code != actor.CodeApp
	final := err.Outcome == actor.DidNotRun && !again &&
		(err.Overloaded && err.RetryAfter > 0 || err.Code == actor.CodeDeadline && !err.Retryable)
	if (err.Outcome == actor.DidNotRun || again || d.breaksSeries(err)) && !final && d.stream != 0 {
		d.streams.refuse(d)
		defer d.streams.replied(d)
	}
	p := transport.Reply{
		Code:    uint16(err.Code),
		Outcome: uint8(err.Outcome),
		App:     transport.Clip(err.App),
		Message: transport.Clip(err.Message),
		Epoch:   ring.Epoch(err.Epoch),
		Token:   err.Token,
		Hint:    owner,
	}
	if err.RetryAfter > 0 {
		p.RetryMillis = uint32(min((err.RetryAfter-1).Milliseconds()+1, math.MaxUint32))
	}
	for _, f := range [...]struct {
		flag uint8
		set  bool
	}{
		{transport.FlagRetryable, err.Retryable},
		{transport.FlagOverloaded, err.Overloaded},
		{transport.FlagRemote, err.Remote},
		{transport.FlagReset, err.Reset},
		{transport.FlagRelayed, err.Relayed},
		{transport.FlagConflict, err.Conflict},
	} {
		if f.set {
			p.Flags |= f.flag
		}
	}
	d.reply(&p)
}
