package gateway

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client/inner"
	"github.com/ringfence/ringfence/transport/subscription"
)

const (
	// quickTime is the timeout of the first quickTries attempts to subscribe. A new owner waits
	// only 3 s for the gateways, so a dead node must not use up much of that time.
	quickTime  = 250 * time.Millisecond
	answerTime = 3 * time.Second // timeout of later attempts
	quickTries = 8
	retryPause = 20 * time.Millisecond
	maxPause   = 250 * time.Millisecond
	maxHops    = 5 // hints that are followed without a pause

	// The gateway confirms parts after confirmBytes or confirmTime, whichever comes first.
	confirmBytes = 256 << 10
	confirmTime  = 100 * time.Millisecond

	// maxAtOnce is how many sockets of an object are opened or resumed at once. More would fill the
	// object's mailbox, and the messages of other sockets would wait.
	maxAtOnce = 16
)

// object is the subscription to one object.
type object struct {
	gateway *Gateway
	id      actor.ID
	slots   chan struct{} // see maxAtOnce

	mu      sync.Mutex
	sub     *subscription.Gateway
	sockets map[uint64]*Socket
	news    chan struct{} // closed at the next change of the fields below
	seeking bool          // seek is running
	sought  time.Time     // when seek was last started
	line    *line         // the line of the last Subscribe
	waits   bool          // Subscribe is not answered yet
	node    ring.NodeID   // the last node that answered Subscribe, or 0
	hint    ring.NodeID   // the next owner, according to the last End
	back    bool          // the connection broke: its node may still have parts
	silent  ring.NodeID   // the node that fell silent: it is asked last
	refused string        // why the object accepts no sockets
	over    bool          // no sockets are left, or the client is closed
	err     error         // why the last attempt to subscribe failed

	unseen     int // bytes that are not confirmed
	confirming bool
	touching   bool // the timer of touch is set
	reporting  bool // the timer of report is set
}

// tell wakes the goroutines that wait on o.news. The caller holds the lock.
func (o *object) tell() {
	close(o.news)
	o.news = make(chan struct{})
}

// await returns when the object's owner knows the subscription, so that events may be sent.
func (o *object) await(ctx context.Context) error {
	for {
		o.mu.Lock()
		news := o.news
		on := o.sub.On()
		refused := o.refused
		over := o.over
		err := o.err
		if !on && refused == "" {
			o.seek()
		}
		o.mu.Unlock()
		switch {
		case refused != "":
			return &actor.Error{Code: actor.CodeUnknownMethod, Outcome: actor.DidNotRun,
				Object: o.id, Message: refused}
		case transport.CodeOf(err) == transport.CodeUntrusted:
			return &actor.Error{Code: actor.CodeForbidden, Outcome: actor.DidNotRun, Object: o.id,
				Message: err.Error()}
		case over:
			return &actor.Error{Code: actor.CodeStopping, Outcome: actor.DidNotRun, Object: o.id,
				Message: "the gateway is stopping"}
		case on:
			return nil
		}
		select {
		case <-news:
		case <-ctx.Done():
			e := &actor.Error{Code: actor.CodeUnreachable, Outcome: actor.DidNotRun, Object: o.id,
				Retryable: true, Message: "no owner has accepted the gateway in time"}
			if err != nil {
				e.Message += ": " + err.Error()
			}
			return e
		}
	}
}

// seek starts a search for the owner, unless one is running. The caller holds the lock.
func (o *object) seek() {
	if o.seeking || o.over {
		return
	}
	o.seeking = true
	o.sought = time.Now()
	go func() {
		for try, hops := 0, 0; ; try++ {
			node, hinted, done := o.next(try)
			if done {
				return
			}
			if hinted {
				hops++
			}
			if node != 0 {
				o.subscribe(node, try < quickTries)
			}
			if try > 0 && !(hinted && hops <= maxHops) {
				d := min(retryPause<<min(try, 10), maxPause)
				time.Sleep(d/2 + rand.N(d/2))
			}
		}
	}()
}

// next returns the node at which to subscribe. done ends the search.
func (o *object) next(try int) (node ring.NodeID, hinted, done bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.over || o.sub.On() || o.refused != "" {
		o.seeking = false
		return 0, false, true
	}
	switch {
	case o.hint != 0:
		node, o.hint = o.hint, 0
		return node, true, false
	case o.back && o.node != 0:
		o.back = false
		return o.node, false, false
	}
	if node = inner.Of(o.gateway.client).Owner(o.id, try); node == o.silent {
		node = inner.Of(o.gateway.client).Owner(o.id, try+1)
	}
	return node, false, false
}

// subscribe sends Subscribe to a node, and waits for the answer, an error or the timeout.
func (o *object) subscribe(node ring.NodeID, quick bool) {
	limit := answerTime
	if quick {
		limit = quickTime
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	l, err := o.gateway.connect(ctx, node)
	if err != nil {
		o.failed(err)
		return
	}
	if !l.enter() {
		o.failed(errLeaving)
		return
	}
	o.mu.Lock()
	if o.over {
		o.mu.Unlock()
		l.release()
		return
	}
	m, number := o.sub.Subscribe(), o.sub.Number()
	o.releaseLine()
	o.line, o.waits = l, true
	o.mu.Unlock()
	err = l.conn.Send(ctx, transport.Header{Kind: transport.KindSubscribe, ID: number},
		func(b []byte) []byte { return transport.AppendSubscribe(b, m) })
	if err != nil {
		o.failed(err)
		return
	}
	for {
		o.mu.Lock()
		news, waits := o.news, o.waits && o.line == l && !o.over
		o.mu.Unlock()
		if !waits {
			return
		}
		select {
		case <-news:
		case <-ctx.Done():
			o.failed(errSlow)
			return
		}
	}
}

// releaseLine takes the subscription off its line. The caller holds the lock.
func (o *object) releaseLine() {
	if o.line != nil {
		o.line.release()
		o.line = nil
	}
}

func (o *object) failed(err error) {
	o.mu.Lock()
	stopped := errors.Is(err, actor.ErrStopping)
	o.err = err
	if transport.CodeOf(err) == transport.CodeUntrusted {
		o.tell()
	}
	if stopped { // nothing can be sent any more
		o.over = true
		o.closeAll(1012, "the gateway is stopping")
		o.tell()
	}
	o.mu.Unlock()
}

// closeAll closes all sockets. The caller holds the lock.
func (o *object) closeAll(code uint16, text string) {
	a := &subscription.Action{Kind: transport.SocketClose, Code: code, Data: []byte(text)}
	for _, s := range o.sockets {
		s.deliver(a)
	}
}

// part handles a part from the owner.
func (o *object) part(l *line, p *subscription.Part) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.line != l {
		return
	}
	do, ok := o.sub.Part(p)
	o.deliver(do)
	switch {
	case !ok:
		o.sub.Broken()
		o.back = true
		o.seek()
	case p.Number == 0 && o.waits:
		o.waits, o.err, o.silent = false, nil, 0
		if o.node != 0 && o.node != l.node {
			go o.gateway.leave(o.node, o.sub.Number(), o.sub.Over())
		}
		o.node = l.node
		o.tell()
		o.report()
		o.resume()
	}
	for i := range p.Actions {
		o.unseen += len(p.Actions[i].Data) + 64
	}
	if o.unseen >= confirmBytes {
		o.confirm()
	} else if o.unseen > 0 && !o.confirming {
		o.confirming = true
		time.AfterFunc(confirmTime, func() {
			o.mu.Lock()
			defer o.mu.Unlock()
			o.confirming = false
			o.confirm()
		})
	}
}

func (o *object) deliver(do []subscription.Delivery) {
	for _, d := range do {
		if s := o.sockets[d.Socket]; s != nil {
			s.apply(d.Action)
		}
	}
}

// confirm tells the owner which parts have arrived. The caller holds the lock.
func (o *object) confirm() {
	if o.unseen == 0 || o.line == nil {
		return
	}
	// If the send buffer is full, the next confirmation covers these parts too.
	if o.trySend(o.sub.Confirm()) {
		o.unseen = 0
	}
}

// end handles a node's End of the subscription.
func (o *object) end(l *line, e *subscription.End) {
	fresh := rand.Uint64()
	o.mu.Lock()
	if o.line != l {
		o.mu.Unlock()
		return
	}
	old := o.sub.Number()
	gone := &subscription.Action{Kind: transport.SocketClose, Code: 1012,
		Data: []byte(errCutOff.Error())}
	for _, n := range o.sub.End(e, fresh) {
		if s := o.sockets[n]; s != nil {
			s.gone = true
			delete(o.sockets, n)
			s.deliver(gone)
		}
	}
	now := o.sub.Number()
	o.releaseLine()
	o.waits, o.hint, o.back = false, e.Node, false
	if e.Reason == transport.EndRefused {
		o.refused = e.Text
		o.closeAll(1011, e.Text)
	}
	o.mu.Unlock()
	if now != old {
		o.gateway.rename(o, old, now)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.tell()
	if o.refused == "" {
		o.seek() // at once: the object's next owner waits for its gateways
	}
}

// broken notes that a line has ended.
func (o *object) broken(l *line) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.line != l {
		return
	}
	o.sub.Broken()
	o.releaseLine()
	o.waits, o.back = false, !l.silent.Load()
	if l.silent.Load() {
		o.silent = l.node
	}
	o.tell()
	o.seek()
}

// missed handles an event that the owner refused because it does not know the subscription. The
// node that answered Subscribe is then no longer the owner: its End is in flight, or it is dead.
// missed waits a second for that End, and then subscribes again.
func (o *object) missed(l *line, stream uint64) {
	late := time.NewTimer(time.Second)
	defer late.Stop()
	for {
		o.mu.Lock()
		news, same := o.news, o.line == l && o.sub.On() && o.sub.Stream() == stream
		o.mu.Unlock()
		if !same {
			return
		}
		select {
		case <-news:
		case <-late.C:
			o.mu.Lock()
			if o.line == l && o.sub.On() {
				o.sub.Broken()
				o.releaseLine()
				o.seek()
			}
			o.mu.Unlock()
			return
		}
	}
}

// resume resumes the sockets that may have missed messages. The caller holds the lock.
func (o *object) resume() {
	for _, s := range o.sockets {
		s.finishClose()
		if s.opened { // Open resumes the others, once they are accepted
			s.handleLoss()
		}
	}
}
