package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

type linkState uint8

const (
	linkDialing linkState = iota
	linkOpen
	linkDead
)

var (
	errSilent = errors.New("the node stopped responding")
	errClosed = errors.New("the client was closed")
	errGoAway = errors.New("the node is stopping")
	errIdle   = errors.New("the connection was idle")
	errSlow   = errors.New("still connecting")
	errLeft   = errors.New("the node has left the cluster")
	errMoved  = errors.New("the node's address has changed")
)

// redialPause is the minimum time between two dials of a node. Without it, many streams that have
// only this node to ask would dial it all the time.
const redialPause = 20 * time.Millisecond

// link is one connection to a node, from the dial to its end. Then another link replaces it.
type link struct {
	client *Client
	node   ring.NodeID
	addr   string
	id     ring.BootID   // see succeed
	began  time.Time     // before the dial
	relay  atomic.Uint64 // the ID of the node that relays the connection; 0: none

	// For each reply, the reader needs mu and the lock of a ref. Behind thousands of callers it would
	// read a few replies a second, and calls that have succeeded would end as "may have run". So
	// callers take mu only to send, and only the one that holds callers waits for it.
	callers  sync.Mutex
	spent    atomic.Bool // it is dead or leaving
	handling atomic.Bool // the reader is in Frame

	mu      sync.Mutex
	state   linkState
	leaving error     // why no new calls are sent here; nil if they are
	slow    bool      // while dialing: calls should not wait for it
	retryAt time.Time // when dead or leaving: no new dial before this
	err     error     // why it is dead
	conn    *tcp.Conn
	// unsent calls in order, while dialing or while the send buffer is full
	backlog         []*call
	draining        bool             // a goroutine sends the backlog when there is room
	pending         map[uint64]*call // by frame ID
	requests        int              // requests in progress on the connection
	unansweredBytes int              // argument bytes of the calls in pending
	sentMillis      uint64           // of the last call
	keepalive       keepalive
	received        atomic.Uint64 // bytes received, and other signs of life
	doubted         uint64        // received when the silent node was last seen to lose a shard; 0: never
	watching        atomic.Bool   // watchTakeovers runs

	parts replyParts // for the reader

	wire   transport.Call // the call that encode appends
	encode func([]byte) []byte
}

func newLink(c *Client, node ring.NodeID, addr string) *link {
	l := &link{client: c, node: node, addr: addr, id: ring.BootID(rand.Uint64() | 1),
		began: time.Now(), slow: c.health.hung(node), pending: make(map[uint64]*call)}
	l.encode = func(b []byte) []byte { return appendCall(b, &l.wire) }
	return l
}

func appendCall(b []byte, c *transport.Call) []byte {
	return transport.AppendCall(tcp.Grow(b, len(c.Arg)), c)
}

// succeed makes l the successor of another link to the same node. If that one is dead, l takes over
// its ID. Then the node reads nothing more from the old connection: a call that was given up there
// could otherwise arrive after later ones of the same Ref. A link that is only leaving keeps its
// ID, because its calls are still answered.
func (l *link) succeed(old *link) {
	old.mu.Lock()
	defer old.mu.Unlock()
	if old.state == linkDead {
		l.id = old.id
	}
}

// dial connects. Then it sends the backlog, or returns its calls as unsent.
func (l *link) dial(ctx context.Context) {
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, l.client.opts.DialTimeout)
	defer cancel()
	hang := time.AfterFunc(hangTime, l.dialHangs)
	opts := l.client.dialOptions(l)
	opts.Net = l.client.countingDialer(&l.received)
	hello := l.client.hello(l.node)
	hello.Boot = l.id
	conn, err := tcp.Dial(ctx, l.addr, hello, opts)
	hang.Stop()
	if err != nil {
		l.unreachable(err, start)
		return
	}
	l.mu.Lock()
	if l.state == linkDead || l.leaving != nil { // The link ended during the dial.
		why := l.leaving
		l.mu.Unlock()
		conn.Close()
		l.end(why, time.Time{})
		return
	}
	l.conn, l.state, l.draining = conn, linkOpen, true
	l.client.health.dialSucceeded(l.node)
	l.mu.Unlock()
	l.drain(l.client.ctx)
}

func (l *link) unreachable(err error, start time.Time) {
	l.client.log.Debug("cannot reach a node", "peer", l.node, "addr", l.addr, "error", err)
	now := time.Now()
	l.client.health.dialFailed(l.node, now)
	if refused := (*tcp.RefusedError)(nil); errors.As(err, &refused) {
		l.client.fetchRing() // Another node listens there now, so our ring is old.
	}
	// If the dial hung, the next one probably will too. Wait as long as this one took before trying
	// again.
	l.end(err, now.Add(max(redialPause, min(now.Sub(start), time.Second))))
}

// dialHangs runs when a dial takes too long to wait for. The dial goes on, but the waiting calls
// ask another node if there is one.
func (l *link) dialHangs() {
	l.mu.Lock()
	if l.state != linkDialing {
		l.mu.Unlock()
		return
	}
	l.slow = true
	l.client.health.dialHangs(l.node, time.Now(), l.client.opts.DialTimeout)
	backlog := l.backlog
	l.backlog = nil
	l.mu.Unlock()
	returnUnsent(backlog, errSlow)
}

// returnUnsent tells the calls' streams that they were not sent.
func returnUnsent(calls []*call, why error) {
	for _, c := range calls {
		c.ref.answered(c, answer{kind: answerUnsent, text: why.Error()})
	}
}

// drain sends the backlog. It waits for room in the send buffer.
func (l *link) drain(ctx context.Context) {
	for {
		l.mu.Lock()
		if l.state == linkDead || len(l.backlog) == 0 {
			l.draining = false
			l.mu.Unlock()
			return
		}
		c := l.backlog[0]
		l.backlog = slices.Delete(l.backlog, 0, 1)
		id, w := l.conn.NextID(), l.stamp(c)
		l.addPending(id, c)
		l.mu.Unlock()
		err := l.conn.Send(ctx, callHeader(id), func(b []byte) []byte { return appendCall(b, &w) })
		if err == nil {
			continue
		}
		if c := l.finishPending(l.conn, id); c != nil {
			c.ref.answered(c, answer{kind: answerUnsent, text: err.Error()})
		}
		l.end(err, time.Time{})
	}
}

// send implements sender.
func (l *link) send(c *call) (answer, bool) {
	l.callers.Lock()
	defer l.callers.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.state == linkDead:
		return answer{kind: answerUnsent, text: l.err.Error()}, false
	case l.leaving != nil:
		return answer{kind: answerUnsent, text: l.leaving.Error()}, false
	case l.doubted != 0 && l.doubted == l.received.Load():
		return answer{kind: answerUnsent, text: errSilent.Error()}, false
	case l.state == linkDialing && l.slow:
		return answer{kind: answerUnsent, text: errSlow.Error()}, false
	case len(l.pending)+len(l.backlog) >= l.client.opts.MaxInflight:
		return answer{
			kind: answerFull,
			text: fmt.Sprintf("%d calls are waiting for replies (Options.MaxInflight)",
				l.client.opts.MaxInflight),
		}, false
	case l.state == linkDialing || l.draining:
		l.backlog, c.backlogged = append(l.backlog, c), true
		return answer{}, true
	}
	return l.sendFrame(c)
}

// sendFrame appends the call's frame to the connection's buffer. The caller holds the lock; the
// link is open and has no backlog.
func (l *link) sendFrame(c *call) (answer, bool) {
	id := l.conn.NextID()
	l.wire = l.stamp(c)
	l.addPending(id, c)
	h, sent := callHeader(id), false
	if len(l.pending) == 1 { // A single call need not wait for others to share a write with.
		sent = l.conn.TrySendNow(h, l.encode)
	} else {
		sent = l.conn.TrySend(h, l.encode)
	}
	l.wire = transport.Call{}
	if sent {
		return answer{}, true
	}
	l.deletePending(id)
	l.sentMillis = 0 // the node has not learned it
	if err := l.conn.Err(); err != nil {
		return answer{kind: answerUnsent, text: err.Error()}, false
	}
	l.backlog, l.draining, c.backlogged = append(l.backlog, c), true, true
	l.client.wg.Go(func() { l.drain(l.client.ctx) })
	return answer{}, true
}

// stamp returns the call in wire form, with the time of sending if that has changed. The node needs
// it to refuse a call that arrives after its deadline. The caller holds the lock.
func (l *link) stamp(c *call) transport.Call {
	age := time.Since(l.began)
	w := c.wire(c.deadline.Sub(l.began.Add(age)))
	if sent := uint64(age.Milliseconds()) + 1; sent != l.sentMillis {
		w.SentMillis, l.sentMillis = sent, sent
	}
	return w
}

// wire returns the call in wire form, with the time that is left. The caller holds the ref's lock,
// or the call is in flight.
func (c *call) wire(left time.Duration) transport.Call {
	millis := uint64(1) // 0 would mean none
	if left > time.Millisecond {
		millis = uint64((left + time.Millisecond - 1) / time.Millisecond)
	}
	return transport.Call{
		Class:         c.ref.id.Class,
		Key:           c.ref.id.Key,
		Method:        c.method,
		Encoding:      c.encoding,
		Arg:           c.arg,
		TimeoutMillis: millis,
		Stream:        c.ref.stream,
		Generation:    c.gen,
		Chain:         c.chain,
		Cause:         c.cause,
		Waiting:       uint64(c.waiting),
		Idempotent:    c.idempotent,
		Repeated:      c.mayHaveRun,
		NoRetry:       c.idempotent != "" && !c.repeatable,
		Caller:        c.caller,
		Trace:         c.trace.Encode(),
		InSeries:      c.series != nil,
		AgeSeconds:    c.age(),
	}
}

// age returns transport.Call.AgeSeconds. It reads the time of day, which also passes while the
// machine sleeps.
func (c *call) age() uint32 {
	if !c.mayHaveRun || c.idempotent == "" {
		return 0
	}
	return uint32(max(time.Now().Unix()-int64(c.began), 0)) + 1
}

// withdraw implements sender.
func (l *link) withdraw(c *call) bool {
	if !c.backlogged {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.Index(l.backlog, c)
	if i < 0 {
		return false
	}
	l.backlog = slices.Delete(l.backlog, i, i+1)
	return true
}

// usable implements sender.
func (l *link) usable() bool { return !l.spent.Load() }

// replaceable reports whether a new link should be dialed for the next call.
func (l *link) replaceable(now time.Time) bool {
	if l.usable() {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return !now.Before(l.retryAt)
}

// Frame implements tcp.Handler.
func (l *link) Frame(conn *tcp.Conn, h transport.Header, body []byte) {
	l.handling.Store(true)
	defer l.handling.Store(false)
	l.client.noteEpoch(h.Epoch)
	switch h.Kind {
	case transport.KindReply:
		var r reply
		if err := transport.DecodeReply(body, &r.Reply); err != nil {
			// Do not trust this node's other frames either. All calls in flight here may have run.
			l.end(fmt.Errorf("invalid reply from %s: %w", l.addr, err), time.Time{})
			return
		}
		r.Result = l.parts.finish(h.ID, r.Result)
		if c := l.finishPending(conn, h.ID); c != nil {
			c.rep = r // Nothing reads rep before the call is complete.
			c.ref.answered(c, classify(&c.rep))
		}
	case transport.KindReplyPart:
		if err := l.parts.add(h.ID, body); err != nil {
			l.end(fmt.Errorf("invalid reply from %s: %w", l.addr, err), time.Time{})
		}
	case transport.KindError:
		var e transport.ErrorBody
		_ = transport.DecodeError(body, &e) // If the text cannot be read, it stays empty.
		if c := l.finishPending(conn, h.ID); c != nil {
			c.ref.answered(c, classify(notUnderstood(e.Message)))
		}
	case transport.KindGoAway:
		if h.Flags&transport.FlagIdle != 0 {
			l.retire(errIdle)
			return
		}
		l.goAway()
	case transport.KindRequest:
		// The rule: answer only if no call waits to be sent. The node takes the answer as proof
		// that all earlier calls have arrived. A call that still waited here would break that.
		if !l.hasUnsent() {
			conn.Refuse(h.ID, "a client does not serve requests")
		}
	default: // a kind of a later version: keep the connection
		conn.Refuse(h.ID, fmt.Sprintf("unknown frame kind %d",
			h.Kind))
	}
}

// hasUnsent reports whether calls wait to be sent.
func (l *link) hasUnsent() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.draining
}

// finishPending removes a call from the pending ones; nil if there is none with that ID. It closes
// a leaving connection after the last call.
func (l *link) finishPending(conn *tcp.Conn, id uint64) *call {
	l.mu.Lock()
	c := l.deletePending(id)
	last := l.leaving != nil && l.idle()
	l.mu.Unlock()
	if last {
		conn.Close()
	}
	return c
}

// addPending adds a call that waits for its answer. The caller holds the lock.
func (l *link) addPending(id uint64, c *call) {
	l.pending[id] = c
	l.unansweredBytes += c.size
}

func (l *link) deletePending(id uint64) *call {
	c := l.pending[id]
	if c != nil {
		delete(l.pending, id)
		l.unansweredBytes -= c.size
	}
	return c
}

// goAway handles the node's message that it is stopping.
func (l *link) goAway() {
	now := time.Now()
	l.client.health.goingAway(l.node, now)
	l.mu.Lock()
	l.retryAt = now.Add(redialPause)
	l.mu.Unlock()
	l.retire(errGoAway)
}

// retire stops sending on the link. Calls in flight are still answered, unsent ones go to other
// nodes, and then the connection ends. Do not call it with a lock held: it takes the locks of refs.
func (l *link) retire(why error) {
	l.mu.Lock()
	l.leaving = why
	l.spent.Store(true)
	backlog, conn, last := l.backlog, l.conn, false
	if l.state != linkDead {
		l.backlog = nil
		last = l.idle()
	}
	l.mu.Unlock()
	returnUnsent(backlog, why)
	if last {
		conn.Close()
	}
}

// borrow returns the connection for a request, or nil if it is not open or is leaving. The caller
// must call done after use.
func (l *link) borrow() (conn *tcp.Conn, done func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state != linkOpen || l.leaving != nil {
		return nil, nil
	}
	l.requests++
	return l.conn, l.releaseConn
}

func (l *link) releaseConn() {
	l.mu.Lock()
	l.requests--
	conn, last := l.conn, l.leaving != nil && l.idle()
	l.mu.Unlock()
	if last {
		conn.Close()
	}
}

// Closed implements tcp.Handler.
func (l *link) Closed(_ *tcp.Conn, err error) { l.end(err, time.Time{}) }

// end ends the link and answers all its calls. Those in flight may have run; unsent ones may go to
// other nodes.
func (l *link) end(err error, retryAt time.Time) {
	l.mu.Lock()
	if l.state == linkDead {
		l.mu.Unlock()
		return
	}
	l.state, l.err, l.retryAt = linkDead, err, later(l.retryAt, retryAt)
	l.spent.Store(true)
	backlog, pending, conn := l.backlog, l.pending, l.conn
	l.backlog, l.pending = nil, nil
	l.mu.Unlock()
	l.client.dropLink(l)
	if conn != nil {
		conn.Close()
	}
	ids := make([]uint64, 0, len(pending))
	for id := range pending {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	for _, id := range ids {
		pending[id].ref.answered(pending[id], answer{kind: answerLost, text: err.Error()})
	}
	returnUnsent(backlog, err)
}

// checkAlive is called by the monitor at a fixed interval. If calls wait on a silent link, it pings
// the node, and ends the link if the node stays silent. It reports whether the link is idle.
func (l *link) checkAlive(every time.Duration) (idle bool) {
	if l.handling.Load() { // the reader is behind, which is no silence of the node
		l.received.Add(1)
	}
	l.mu.Lock()
	what := l.keepalive.check(
		every, l.received.Load(), l.state == linkOpen && len(l.pending) > 0, l.unansweredBytes,
		func() bool { return l.conn.Acknowledged() },
	)
	if what == keepalivePing {
		l.ping()
	}
	if l.keepalive.overdue && what != keepaliveGiveUp && l.watching.CompareAndSwap(false, true) {
		heard := l.keepalive.received
		if what != keepalivePing {
			l.ping()
		}
		l.client.wg.Go(func() { l.watchTakeovers(heard) })
	}
	idle = l.idle()
	l.mu.Unlock()
	if what == keepaliveGiveUp {
		l.endSilent()
	}
	return idle
}

// ping makes the node send something. Any answer will do, even that the request is unknown; nothing
// waits for it. If the send buffer is full, the calls in it serve as well. The caller holds the
// lock, and the link is open.
func (l *link) ping() {
	l.conn.TrySend(transport.Header{Kind: transport.KindRequest, ID: l.conn.NextID()},
		func(b []byte) []byte {
			return transport.AppendRequest(b, &transport.Request{Name: "ping"})
		})
}

// idle reports whether the link is open and unused. The caller holds the lock.
func (l *link) idle() bool {
	return l.state == linkOpen && len(l.pending)+len(l.backlog)+l.requests == 0
}
