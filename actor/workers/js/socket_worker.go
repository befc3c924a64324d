package js

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// This file has the WebSockets of the stateless Worker. It may return a socket of an object, whose
// messages then pass no JavaScript. It may also accept that socket, or return one of its own.

// maxQueued is how many bytes may wait between the Worker and an object, in each direction.
const maxQueued = 64 << 20

const textTooSlow = "the messages were read too slowly"

const (
	takeTime = time.Minute // how long a browser's message waits for the Worker
	// closeTime is how long the side that has closed a socket reads on, unless the other side
	// confirms the close.
	closeTime = 5 * time.Second
	// confirmTime is closeTime for a Worker's own socket, whose code need never confirm.
	confirmTime = time.Second
)

var workerSocketFuncs = map[string]stepFunc{
	"openSocket": (*step).openSocket,
	"localSocket": func(s *step, _ engine.Args) (any, error) {
		return s.in.addLink(newLocalLink(s.in)), nil
	},
	"readSocket": func(s *step, a engine.Args) (any, error) {
		op, err := s.begin(a)
		if err == nil {
			s.in.links[a.Int(1)].(interface{ read(operation) }).read(op)
		}
		return nil, err
	},
}

func (m *message) action() *subscription.Action {
	if m.binary {
		return &subscription.Action{Kind: subscription.SendBinary, Data: m.data}
	}
	return &subscription.Action{Kind: subscription.SendText, Data: m.data}
}

func closeAction(code int, reason string) *subscription.Action {
	return &subscription.Action{Kind: subscription.CloseSocket, Code: uint16(code),
		Data: []byte(reason)}
}

// actions is a queue that ends with a close. That comes early if the queue gets too long, or the
// budget has no room for a backlog.
type actions struct {
	list    []*subscription.Action
	bytes   int
	closed  bool
	paced   bool // the sender waits after each message, so one alone is no backlog
	account budget.Account
}

func (q *actions) push(a *subscription.Action) {
	if q.closed {
		return
	}
	n := subscription.Size(a)
	if q.bytes+n <= smallValue || a.Kind == subscription.CloseSocket || q.paced && q.bytes == 0 {
		q.account.Add(n)
	} else if q.bytes > maxQueued || q.account.Take(n) != nil {
		a = closeAction(codeLater, textTooSlow)
		q.account.Add(subscription.Size(a))
	}
	q.list, q.bytes = append(q.list, a), q.bytes+subscription.Size(a)
	q.closed = a.Kind == subscription.CloseSocket
}

func (q *actions) pop() *subscription.Action {
	if len(q.list) == 0 {
		return nil
	}
	a := q.list[0]
	q.list[0] = nil
	q.list, q.bytes = q.list[1:], q.bytes-subscription.Size(a)
	q.account.Release(subscription.Size(a))
	return a
}

// inbox has what waits for the Worker. That reads one frame at a time.
type inbox struct {
	mu      sync.Mutex // taken before the instance's
	queue   actions
	reader  *operation
	emptied chan struct{} // closed when the queue is empty; nil if nobody waits for that
}

func (b *inbox) read(op operation) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reader = &op
	b.pass()
}

func (b *inbox) push(a *subscription.Action) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queue.push(a)
	b.pass()
}

func (b *inbox) pass() {
	if b.reader == nil || len(b.queue.list) == 0 {
		return
	}
	var frame any
	switch a := b.queue.pop(); a.Kind {
	case subscription.CloseSocket:
		frame = []any{int(a.Code), string(a.Data)}
	case subscription.SendBinary:
		frame = append([]byte{}, a.Data...)
	default:
		frame = string(a.Data)
	}
	b.reader.complete(frame, nil)
	b.reader = nil
	if b.emptied != nil && len(b.queue.list) == 0 {
		close(b.emptied)
		b.emptied = nil
	}
}

// busy returns a channel that is closed when the Worker has taken all, or nil if it has.
func (b *inbox) busy() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.emptied == nil && len(b.queue.list) > 0 {
		b.emptied = make(chan struct{})
	}
	return b.emptied
}

// localLink connects a browser to a socket of the Worker. It is a link, and a handshake.End.
type localLink struct {
	handshake.Relay
	inbox
	in      *instance
	release func()        // of the request
	closed  chan struct{} // has capacity 1, and says that the Worker has closed the socket

	early   budget.Account // for the messages that the Relay keeps until Attach
	refused bool           // one of them had no room; only steps use it
}

func newLocalLink(in *instance) *localLink {
	l := &localLink{in: in, closed: make(chan struct{}, 1)}
	l.queue.paced = true
	in.openSocketAccount(&l.queue.account)
	in.openSocketAccount(&l.early)
	return l
}

// openSocketAccount makes an account that closes with the instance.
func (in *instance) openSocketAccount(a *budget.Account) {
	*a = in.iso.rt.budget.Account(budget.Sockets)
	context.AfterFunc(in.life, a.Close)
}

// Attach implements handshake.End. From then on, the limits of the web port bound the messages.
func (l *localLink) Attach(send func(*subscription.Action)) {
	l.Relay.Attach(send)
	l.early.Close()
}

func (l *localLink) send(_ *step, m *message) {
	if l.refused {
		return
	}
	a := m.action()
	if l.refused = l.early.Take(subscription.Size(a)) != nil; l.refused {
		a = closeAction(codeLater, textTooSlow)
	}
	l.Send(a)
}

func (l *localLink) close(_ *step, code int, reason string) {
	l.Send(closeAction(code, reason))
	notify(l.closed)
}

// Message waits for the Worker, so that the port's limits hold for what a browser sends.
func (l *localLink) Message(binary bool, data []byte) (code int, text string) {
	l.push((&message{binary, data}).action())
	if taken := l.busy(); taken != nil {
		late := time.NewTimer(takeTime)
		defer late.Stop()
		select {
		case <-taken:
		case <-l.in.life.Done():
		case <-late.C:
			return codeLater, "the Worker does not accept messages now"
		}
	}
	return 0, ""
}

// Closed waits for the Worker's last messages.
func (l *localLink) Closed(code int, text string) {
	l.push(closeAction(code, text))
	l.release()
	if code == codeLost || code == codeRestart {
		return
	}

	select {
	case <-l.closed:
	case <-l.in.life.Done():
	case <-time.After(confirmTime):
	}
}

// remoteLink connects the Worker to a socket of an object or of another Worker.
type remoteLink struct {
	inbox
	in     *instance
	end    handshake.End // set before JavaScript knows the link
	unused func() bool   // keeps the end of the request from closing the socket
	attach sync.Once

	// Loaded code may name a link early, or use it in two ways: see grants_sockets.go.
	isConnected         atomic.Bool
	isUsed, isHandedOut bool

	outMu   sync.Mutex
	out     actions
	sending bool
}

func newRemoteLink(in *instance) *remoteLink {
	l := &remoteLink{in: in}
	in.openSocketAccount(&l.queue.account)
	l.out.account = in.iso.rt.budget.Account(budget.Sockets) // it outlives the request
	return l
}

// connect sets the far end, which closes with the instance unless a response hands it out.
func (l *remoteLink) connect(in *instance, end handshake.End) {
	l.end = end
	l.unused = in.deliverAfter(in.life, func() { l.put(closeAction(codeLost, "")) })
	l.isConnected.Store(true)
}

func (l *remoteLink) read(op operation) {
	l.attach.Do(func() { l.end.Attach(l.push) })
	l.inbox.read(op)
}

func (l *remoteLink) send(_ *step, m *message) {
	if !answerAt(l.end, m) {
		l.put(m.action())
	}
}

// answerAt lets end send its automatic response to m, and reports whether it has one.
func answerAt(end handshake.End, m *message) bool {
	to, ok := end.(handshake.Answerer)
	return ok && !m.binary && to.Answer(m.data)
}

func (l *remoteLink) close(_ *step, code int, reason string) { l.put(closeAction(code, reason)) }

func (l *remoteLink) put(a *subscription.Action) {
	l.outMu.Lock()
	defer l.outMu.Unlock()
	l.out.push(a)
	if !l.sending {
		l.sending = true
		l.in.goDeliver(l.deliver)
	}
}

func (l *remoteLink) next() *subscription.Action {
	l.outMu.Lock()
	defer l.outMu.Unlock()
	a := l.out.pop()
	l.sending = a != nil
	return a
}

func (l *remoteLink) discardUnsent() {
	l.outMu.Lock()
	defer l.outMu.Unlock()
	l.out.list, l.out.closed = nil, true
	l.out.account.Close()
}

// deliver sends the Worker's messages one after the other, also if its request has ended meanwhile.
func (l *remoteLink) deliver() {
	for a := l.next(); a != nil; a = l.next() {
		code, text := int(a.Code), ""
		if a.Kind == subscription.CloseSocket {
			text = string(a.Data)
			if l.in.awaitLease() != nil { // the object may act on the code's own close
				code, text = codeLost, ""
			}
		} else if code, text = l.deliverMessage(a); code == 0 {
			continue
		}
		l.discardUnsent()
		l.end.Closed(code, text)
		l.push(closeAction(code, text))
		return // sending stays set: the object must see no message after one that may be lost
	}
}

// deliverMessage keeps a message charged until the far end has it. Otherwise a Worker that relays
// to slow objects would hold a large message for each socket outside the budget.
func (l *remoteLink) deliverMessage(a *subscription.Action) (code int, text string) {
	l.out.account.Add(len(a.Data))
	defer l.out.account.Release(len(a.Data))
	if l.in.awaitLease() != nil {
		return codeLost, ""
	}
	return l.end.Message(a.Kind == subscription.SendBinary, a.Data)
}

// socket returns the far end for the socket that the Worker's response names.
func (r *request) socket(number int) (handshake.End, error) {
	l := r.in.links[number] // no step of the request runs
	if !strings.EqualFold(r.from.Header.Get("Upgrade"), "websocket") {
		if own, ok := l.(*localLink); ok {
			own.push(closeAction(codeLost, ""))
		}
		//lint:ignore ST1005 programs see the original's text
		return nil, errors.New("TypeError: " + textNoUpgrade)
	}
	switch l := l.(type) {
	case *remoteLink:
		if l.unused() {
			return l.end, nil
		}
	case *localLink:
		l.release = r.hold()
		context.AfterFunc(r.in.life, func() {
			if context.Cause(r.in.life) == errOutdated {
				l.Send(closeAction(codeRestart, "the Worker's code was updated"))
				return
			}
			l.Send(closeAction(codeInternal, "the Worker has failed"))
		})
		return l, nil
	}
	return nil, errors.New("the WebSocket of the response has ended")
}
