package js

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// No gateway holds the WebSocket of a facet, since only its parent can ask for one. The parent gets
// a client socket, which it may pass on to its own caller. So the socket cannot hibernate.

const socketMethod = quietPrefix + "socket"

// The content of a callSocket is one of these, the socket's number, and the fields that follow
// here.
const (
	socketOpens   = "open"    // the request
	socketMessage = "message" // text or bytes
	socketCloses  = "close"   // the code and the reason
)

// facetSocket is the facet's link and the parent's handshake.End.
type facetSocket struct {
	handshake.Relay
	fetch  stubFetch // makes the parent's calls
	facet  *facet
	number int // in facet.sockets

	// The facet's turn guards these.
	in      *instance // nil until it has accepted
	link    int
	unwatch func() bool
}

// dialFacet is dialObject for a facet.
func (s *step) dialFacet(a engine.Args) (any, error) {
	to := actor.ID{Class: facetClass, Key: a.Text(2)}
	k := &facetSocket{facet: s.in.findFacet(to).facet, number: s.in.newNumber()}
	if k.facet == nil {
		return nil, errOtherObject
	}
	arg, err := encodeArgument(string(callSocket), []any{socketOpens, float64(k.number), a.Any(3)})
	if err != nil {
		return nil, err
	}

	l, account := s.in.newInlet(a.Int(4)), s.in.iso.rt.budget.Account(budget.Sockets)
	if err = account.Take(dialedBytes); err == nil {
		k.fetch.op, err = s.begin(a)
	}
	l.onClose(account.Close)
	if err != nil {
		l.close()
		return nil, err
	}

	k.facet.sockets.Store(k.number, k)
	done := func(raw []byte, err error) { k.finishDial(l, raw, err) }
	if err := s.sendCall(to, "fetch", arg, done); err != nil {
		done(nil, err)
	} else {
		s.calls[len(s.calls)-1].fetch = &k.fetch
	}
	return nil, nil
}

// finishDial takes the reply of the upgrade. l becomes the parent's socket if the facet has
// accepted.
func (k *facetSocket) finishDial(l *inlet, raw []byte, err error) {
	var result any
	if err == nil {
		result, err = k.fetch.receive(raw)
	}

	pair, _ := result.([]any)
	if err == nil && pair[0] == true &&
		readAnswer(pair[1]).status == http.StatusSwitchingProtocols {
		l.openSocket(newEndConn(l, k), nil)
	} else {
		l.close()
		go k.Closed(codeLost, "") // the facet may have accepted all the same
	}
	k.fetch.op.complete(result, err)
}

// tell makes a callSocket.
func (k *facetSocket) tell(what string, fields ...any) error {
	if k.fetch.to == nil {
		return errNeverLeft
	}
	arg, err := encodeArgument(string(callSocket),
		append([]any{what, float64(k.number)}, fields...))
	if err == nil {
		_, err = k.fetch.send(context.Background(), socketMethod, arg)
	}
	return err
}

// Message implements handshake.End.
func (k *facetSocket) Message(binary bool, data []byte) (code int, text string) {
	var content any = data
	if !binary {
		content = string(data)
	}
	if k.tell(socketMessage, content) != nil {
		return codeRestart, "the facet cannot take the message"
	}
	return 0, ""
}

// Closed implements handshake.End.
func (k *facetSocket) Closed(code int, text string) {
	_ = k.tell(socketCloses, float64(code), text) // it fails only if nobody listens any more
	k.facet.sockets.Delete(k.number)
}

func (k *facetSocket) send(s *step, m *message) { k.pass(s, m.action()) }

func (k *facetSocket) close(s *step, code int, reason string) {
	k.pass(s, closeAction(code, reason))
}

// pass gives the parent an action, in order, once it has passed the facet's output gate. s is nil
// for an action that reveals nothing.
func (k *facetSocket) pass(s *step, a *subscription.Action) {
	p := k.in.lockParty()
	defer p.mu.Unlock()
	p.sendInOrder(s, func(err error) {
		if err != nil {
			a = closeAction(codeRestart, "the facet has ended")
		}
		k.Send(a)
	})
}

// serveSocket runs a callSocket.
func (o *object) serveSocket(ctx context.Context, content any) (any, error) {
	list, _ := content.([]any)
	a := engine.Args(list)
	if o.facet == nil {
		return nil, refuseKind(callSocket)
	}
	found, _ := o.facet.sockets.Load(a.Int(1))
	k, _ := found.(*facetSocket)

	switch what := a.Text(0); {
	case k != nil && k.in == nil && what == socketOpens:
		return o.acceptLocal(ctx, k, a.Any(2))
	case k == nil || k.in == nil || k.in != o.alive():
		return nil, errStubGone
	case what == socketMessage:
		o.lastEvent = time.Now()
		return nil, ignoreThrown(o.handle(ctx, k.in, nil, "socketMessage", k.link, a.Any(2)))
	default:
		return nil, o.closeLocal(ctx, k, a.Int(2), a.Text(3))
	}
}

// ignoreThrown drops the exception of a listener, which does not concern the sender.
func ignoreThrown(err error) error {
	if e, ok := errors.AsType[*actor.Error](err); ok && e.Outcome == actor.Ran && !e.Reset {
		return nil
	}
	return err
}

// acceptLocal is object.upgrade for a facet.
func (o *object) acceptLocal(ctx context.Context, k *facetSocket, request any) (any, error) {
	number := o.upgrades.begin()
	v, err := o.fetch(ctx, request)
	oldest := o.upgrades.end(number)
	a, in := readAnswer(v), o.alive()
	if in == nil {
		return nil, cmp.Or[error](err, errDropped)
	}

	name := a.socket
	a.socket = nil
	if name != nil {
		k.in = in
		k.link = in.addLink(k)
		k.unwatch = context.AfterFunc(in.life, func() {
			k.close(nil, codeRestart, "the facet has ended")
		})
		in.enlist()
	}

	defer o.use(in)()
	_, failed := in.event(context.WithoutCancel(ctx), nil, "socketUpgraded", name, k.link, oldest)
	return a.list(), cmp.Or(failed, err)
}

func (o *object) closeLocal(ctx context.Context, k *facetSocket, code int, reason string) error {
	k.unwatch()
	in := k.in
	err := o.handle(ctx, in, nil, "socketClosed", k.link, code, reason)
	delete(in.links, k.link)
	_, gone := in.event(ctx, nil, "socketGone", k.link)
	return cmp.Or(ignoreThrown(err), gone)
}
