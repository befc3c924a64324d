package js

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/session"
)

// A request has no address, so an object cannot call its stubs. The calls wait in a mailbox at the
// object's node, which the caller polls. Polls, answers and releases are pushes of the kinds
// pushPoll and pushSession, and so no events. A secret is their only credential.

// The kinds of messages in a session. Each is a list that begins with its kind. Nodes exchange
// them: add kinds, and change none.
const (
	messageCall    = "c" // to the caller: secret, index, arguments. Its number names it
	messageRelease = "r" // in both directions: secret, index
	messageAnswer  = "a" // the mailbox's epoch, the call's number, the reply or nil, whether it ran
	messageKeep    = "k" // the secrets of the object's sendings that the caller still holds
	messageClose   = "x" // the caller has no targets left
	messageUse     = "u" // the milliseconds since the caller's last use, and then as messageKeep
)

const (
	pollBytes = 4 << 20 // of the messages in the reply of one poll
	// emptyPollTime replaces pullTime while no object uses the mailbox. The call that will use it
	// may have gone to a new owner.
	emptyPollTime = time.Second
	// reconnectTime replaces unclaimedTime once the connection of the last poll has ended. A live
	// caller pauses for maxPushPause at most, and its client for a second between two dials.
	reconnectTime = 3 * time.Second
)

// mailbox has the messages for one objectLink. It outlasts an instance, so that it can tell the
// caller of that instance's end. It is a route.
type mailbox struct {
	*sessions
	secret string
	epoch  float64 // tells it from earlier mailboxes of the link, whose numbers do not count here
	closed bool

	queue    session.Queue[[]any]
	receipts map[*receipt]bool
	waiting  map[int]waitingCall // by their numbers
	lastCall int
	acks     map[chan struct{}]int // see closeAfterCalls

	polls    int
	news     chan struct{} // closed at the next change; nil if no poll waits
	unpolled *time.Timer
	conn     context.Context // of the last poll; nil before the first
	unwatch  func() bool     // stops waiting for its end
}

// waitingCall is a callback without an answer.
type waitingCall struct {
	from  *receipt
	reply func([]byte, error)
}

// findMailbox returns nil for a value without targets.
func (p *party) findMailbox(stubs *stubList) *mailbox {
	if stubs == nil || stubs.count == 0 {
		return nil
	}
	return p.openMailbox(stubs.mailbox)
}

func (all *sessions) openMailbox(secret string) *mailbox {
	if m := all.mailboxes[secret]; m != nil {
		return m
	} else if all.mailboxes == nil {
		all.mailboxes = map[string]*mailbox{}
	}
	m := &mailbox{sessions: all, secret: secret, epoch: float64(1 + rand.Uint64()>>12),
		receipts: map[*receipt]bool{}, waiting: map[int]waitingCall{},
		acks: map[chan struct{}]int{}}
	m.unpolled = time.AfterFunc(unclaimedTime, func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		if m.polls == 0 { // else one has come just now
			m.shut()
		}
	})
	all.mailboxes[secret] = m
	return m
}

// endPolls is for Runtime.Close, whose goroutines must not outlast it.
func (all *sessions) endPolls() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.stopped = true
	for _, m := range all.mailboxes {
		m.wake()
	}
}

// shut breaks the stubs of a caller that has ended or died.
func (m *mailbox) shut() {
	if m.closed {
		return
	}
	m.closed = true
	delete(m.mailboxes, m.secret)
	m.unpolled.Stop()
	if m.conn != nil {
		m.unwatch()
	}
	m.abandonCalls(nil)
	for r := range m.receipts {
		r.drop()
	}
	for acked := range m.acks {
		close(acked)
	}
	m.queue, m.receipts, m.acks = session.Queue[[]any]{}, nil, nil
	m.wake()
}

// abandonCalls stops waiting for the answers to a receipt's calls, or to all for nil. Queued calls
// still leave.
//
// An instance that has ended must not wait, since the answers may go to the next owner. Its stubs
// would not be released, and the caller's poll would stay here while that owner calls back.
func (m *mailbox) abandonCalls(from *receipt) {
	if from != nil && from.backlog == 0 {
		return
	}
	for number, c := range m.waiting {
		if from == nil || c.from == from {
			delete(m.waiting, number)
			c.reply(nil, errStubLost)
		}
	}
}

// review shuts a mailbox that has served its purpose. If the reply with its last releases is lost,
// the caller's next poll learns of them too.
func (m *mailbox) review() {
	if m.polls+len(m.receipts)+len(m.waiting) == 0 && m.queue.IsTaken() {
		m.shut()
	}
}

func (m *mailbox) wake() {
	if m.news != nil {
		close(m.news)
		m.news = nil
	}
}

func (m *mailbox) open(r *receipt) {
	if !m.closed {
		m.receipts[r] = true
	}
}

func (m *mailbox) close(r *receipt) { delete(m.receipts, r) }

func (m *mailbox) release(r *receipt, index int) {
	if !m.closed {
		m.queue.Put([]any{messageRelease, r.secret, float64(index)}, 64)
		m.wake()
	}
}

func (m *mailbox) call(s *step, r *receipt, index int, args *payload,
	done func([]byte, error)) error {
	if m.closed {
		return errStubGone
	}
	return r.postCall(s, args, done, func(arg []byte, reply func([]byte, error)) {
		if m.closed {
			reply(nil, errStubGone)
			return
		}
		m.lastCall = m.queue.Put([]any{messageCall, r.secret, float64(index), arg}, 64+len(arg))
		m.waiting[m.lastCall] = waitingCall{r, reply}
		m.wake()
	})
}

// closeAfterCalls closes acked once the caller has all calls so far.
func (m *mailbox) closeAfterCalls(acked chan struct{}) {
	if m.closed || m.queue.Acked() >= m.lastCall {
		close(acked)
	} else {
		m.acks[acked] = m.lastCall
	}
}

func (m *mailbox) acknowledge(number int) {
	m.queue.Ack(number)
	for acked, after := range m.acks {
		if after <= m.queue.Acked() {
			close(acked)
			delete(m.acks, acked)
		}
	}
}

// servePoll takes an epoch, the number up to which the caller has its messages, secrets, and
// whether it must not wait. It returns the epoch, the number of the first message, the messages,
// those of the secrets that no object holds, and whether one holds any.
func (all *sessions) servePoll(conn context.Context, secret string, a engine.Args) []any {
	all.mu.Lock()
	defer all.mu.Unlock()
	m := all.openMailbox(secret)
	if a.Number(0) == m.epoch {
		m.acknowledge(a.Int(1))
	}
	m.notePoll(conn) // not after the wait: the caller may die during that
	gone := m.listGone(a.List(2))
	if m.queue.Acked() == m.queue.Last() && len(gone) == 0 && !a.Bool(3) && !all.stopped {
		m.awaitNews(conn)
	}
	var messages []any
	for _, message := range m.queue.Take(pollBytes) {
		messages = append(messages, message)
	}
	if !m.queue.IsTaken() { // the last calls of such a sending may be among the rest
		gone = nil
	}
	reply := []any{m.epoch, float64(m.queue.Acked() + 1), messages, gone, len(m.receipts) > 0}
	m.review()
	return reply
}

// notePoll gives the caller unclaimedTime for its next poll, or reconnectTime from the end of this
// poll's connection. A process that dies or stops closes its connections, but may send no
// messageClose. Without the shorter time, each broadcast would wait that long for its answer.
func (m *mailbox) notePoll(conn context.Context) {
	if conn.Err() == nil {
		m.unpolled.Reset(unclaimedTime)
	}
	if conn == m.conn {
		return
	}

	if m.conn != nil {
		m.unwatch()
	}
	m.conn = conn
	m.unwatch = context.AfterFunc(conn, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.conn == conn && !m.closed {
			m.unpolled.Reset(reconnectTime)
		}
	})
}

// listGone returns the secrets of the sendings that no object holds.
func (m *mailbox) listGone(secrets engine.Args) (gone []any) {
	if len(secrets) == 0 {
		return nil
	}
	held := map[string]bool{}
	for r := range m.receipts {
		held[r.secret] = true
	}
	for i := range secrets {
		if !held[secrets.Text(i)] {
			gone = append(gone, secrets.Text(i))
		}
	}
	return gone
}

func (m *mailbox) awaitNews(conn context.Context) {
	limit := pullTime
	if len(m.receipts) == 0 {
		limit = emptyPollTime
	}
	if m.news == nil {
		m.news = make(chan struct{})
	}
	news, late := m.news, time.NewTimer(limit)
	defer late.Stop()
	m.polls++
	m.mu.Unlock()
	select {
	case <-news:
	case <-late.C:
	case <-conn.Done():
	}
	m.mu.Lock()
	m.polls--
}

// serveMessages takes what a caller sends besides calls. Each message may arrive twice.
func (all *sessions) serveMessages(secret string, messages engine.Args) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for i := range messages {
		a, m := messages.List(i), all.mailboxes[secret]
		switch kind := a.Text(0); {
		case kind == messageRelease:
			all.sendings[a.Text(1)].release(a.Int(2))
		case kind == messageKeep:
			for j := 1; j < len(a); j++ {
				if s := all.sendings[a.Text(j)]; s != nil && s.link == nil {
					s.unclaimed.Reset(unclaimedTime)
				}
			}
		case kind == messageUse:
			all.serveUse(m, a)
		case m == nil:
		case kind == messageClose:
			m.shut()
		case kind == messageAnswer && a.Number(1) == m.epoch:
			m.answer(a.Int(2), a.Bytes(3), a.Bool(4))
		}
	}
}

func (m *mailbox) answer(number int, raw []byte, ran bool) {
	reply := m.waiting[number].reply
	if reply == nil {
		return
	}
	delete(m.waiting, number)
	m.acknowledge(number)
	switch {
	case len(raw) > 0:
		reply(raw, nil)
	case ran:
		reply(nil, errStubLost)
	default:
		reply(nil, errStubGone)
	}
}

// serveSession answers a push of the kinds pushPoll and pushSession.
func (rt *Runtime) serveSession(conn context.Context, kind byte, secret string,
	encoded []byte) []byte {
	content, err := decodeContent(callPayload, encoded)
	list, _ := content.([]any)
	if err != nil {
		return []byte{packedNo}
	} else if kind == pushSession {
		rt.sessions.serveMessages(secret, list)
		return []byte{packedYes}
	}
	answer := rt.sessions.servePoll(conn, secret, list)
	reply, _ := encodeContent(callPayload, answer) // it cannot fail
	return reply
}
