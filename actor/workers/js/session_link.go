package js

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/session"
)

// objectLink is an instance's side of its session with one object: session_mailbox.go has the other
// side. It polls while the object has stubs of the instance, and it keeps the object's sendings
// claimed while the instance has stubs of those. It is a route.
type objectLink struct {
	party  *party
	id     actor.ID
	secret string // of its mailbox

	sendings map[string]*sending // by their secrets
	receipts map[*receipt]bool
	serving  int // callbacks

	stopPolling context.CancelFunc // nil while it does not poll
	out         []addressed        // messages that have not left
	posting     bool
	keep        *time.Timer
	report      *time.Timer // see reportUse
}

const (
	// pushTime limits a push besides its wait. A caller that is cut off must notice before the
	// object gives up on it.
	pushTime = 10 * time.Second
	// maxPushPause is the longest pause before a push is repeated.
	maxPushPause = time.Second
	// maxLongPolls is how many polls of a process wait for news. Further ones return at once, and
	// are repeated after a pause. It is half of a client's MaxInflight: otherwise idle subscribers
	// would fill the connection to a node, and all other calls of that node would fail.
	maxLongPolls = 8192
)

func (p *party) findLink(to actor.ID) *objectLink {
	l := p.links[to]
	if l == nil {
		l = &objectLink{party: p, id: to, secret: rand.Text(), sendings: map[string]*sending{},
			receipts: map[*receipt]bool{}}
		l.report = time.AfterFunc(useEvery, l.reportUse)
		p.links[to] = l
	}
	return l
}

// review stops what the link no longer needs.
func (l *objectLink) review() {
	p := l.party
	if len(l.sendings) == 0 && (l.serving == 0 || p.ended) && l.stopPolling != nil {
		l.stopPolling()
		l.post(messageClose)
		// A call that comes later must not meet the close on its way.
		l.stopPolling, l.secret = nil, rand.Text()
	}
	if len(l.receipts) == 0 && l.keep != nil {
		l.keep.Stop()
		l.keep = nil
	}
	if l.stopPolling == nil && l.keep == nil && p.links[l.id] == l {
		l.report.Stop()
		delete(p.links, l.id)
	}
}

// attach lets the object reach a sending through the link.
func (l *objectLink) attach(s *sending, v *payload) {
	s.unclaimed.Stop()
	s.link, l.sendings[s.secret], v.stubs.mailbox = l, s, l.secret
	if l.stopPolling == nil {
		var ctx context.Context
		ctx, l.stopPolling = context.WithCancel(context.Background())
		go l.poll(ctx, l.secret)
	}
}

func (l *objectLink) open(r *receipt) {
	l.receipts[r] = true
	if l.keep != nil {
		return
	}
	var keep *time.Timer
	keep = time.AfterFunc(pullTime, func() {
		l.party.mu.Lock()
		defer l.party.mu.Unlock()
		if l.keep != keep {
			return
		}
		secrets := []any{messageKeep}
		for r := range l.receipts {
			secrets = append(secrets, r.secret)
		}
		l.post(secrets...)
		keep.Reset(pullTime)
	})
	l.keep = keep
}

func (l *objectLink) close(r *receipt) {
	delete(l.receipts, r)
	l.review()
}

func (l *objectLink) release(r *receipt, index int) {
	l.post(messageRelease, r.secret, float64(index))
}

// call makes an ordinary call, so it keeps its place among the instance's other calls of the
// object.
func (l *objectLink) call(s *step, r *receipt, index int, args *payload,
	done func([]byte, error)) error {
	if l.id.Class == facetClass && s.in.findFacet(l.id).hasEnded() {
		return errStubGone
	}
	if sent := l.party.sent[args.sending]; sent != nil {
		l.attach(sent, args)
	}
	arg, err := encodeArgument(string(callStub), []any{r.secret, float64(index), args.list()})
	if err != nil {
		return engine.Throw("RangeError", "cannot send the call of a stub: %v", err)
	}
	if err = s.sendCall(l.id, r.method, arg, done); err == nil {
		s.calls[len(s.calls)-1].joinSeries(r.number)
	}
	return err
}

// addressed is a message, and the secret that the link had when it was made.
type addressed struct {
	mailbox string
	message []any
}

// post sends a message after the earlier ones.
func (l *objectLink) post(message ...any) {
	l.out = append(l.out, addressed{l.secret, message})
	if !l.posting {
		l.posting = true
		l.party.in.goDeliver(l.sendMessages)
	}
}

// takeMessages returns the next messages for one mailbox, or none.
func (l *objectLink) takeMessages() (mailbox string, messages []any) {
	l.party.mu.Lock()
	defer l.party.mu.Unlock()
	for size := 0; len(l.out) > 0; l.out = l.out[1:] {
		next := l.out[0]
		size += 64*len(next.message) + len(engine.Args(next.message).Bytes(3))
		if messages != nil && (next.mailbox != mailbox || size > pollBytes) {
			break
		}
		mailbox, messages, l.out[0] = next.mailbox, append(messages, next.message), addressed{}
	}
	l.posting = messages != nil
	return mailbox, messages
}

// sendMessages gives up on the object when that would have given up on this caller.
func (l *objectLink) sendMessages() {
	for {
		mailbox, messages := l.takeMessages()
		if messages == nil {
			return
		}
		began := time.Now()
		for pause := time.Millisecond; ; pause = min(4*pause, maxPushPause) {
			_, err := l.push(context.Background(), pushSession, mailbox, messages, pushTime)
			if err == nil {
				break
			} else if time.Since(began) > unclaimedTime || !l.pause(context.Background(), pause) {
				l.breakOff()
				break
			}
		}
	}
}

// pause reports whether to try again. An instance that has ended does not: the object notices by
// itself, and the process may be stopping.
func (l *objectLink) pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
	case <-l.party.in.life.Done():
	}
	return false
}

// breakOff disposes the targets of an object that cannot be reached.
func (l *objectLink) breakOff() {
	l.party.mu.Lock()
	defer l.party.mu.Unlock()
	l.out = nil
	for _, s := range l.sendings {
		s.release(allStubs)
	}
}

func (l *objectLink) push(ctx context.Context, kind byte, mailbox string, content []any,
	limit time.Duration) (codec.SharedRaw, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	b, _ := encodeContent(callPayload, content) // these types cannot fail
	in, arg := l.party.in, encodePush(kind, 0, mailbox, b)
	if l.id.Class == facetClass {
		return in.iso.rt.servePush(ctx, arg), ctx.Err()
	}

	find := in.iso.rt.cfg.Objects
	if in.request != nil {
		find = in.request.findObject
	} else if others := in.iso.rt.cfg.NodeObjects; others != nil {
		find = others
	}
	to := find(l.id)
	if in.iso.version.isOldID(l.id) {
		id, err := in.resolveOldID(ctx, to)
		if err != nil {
			return nil, err
		}
		to = find(id)
	}
	var raw codec.SharedRaw
	err := to.Call(ctx, pushMethod, codec.SharedRaw(arg), &raw)
	return raw, err
}

var errNoMailbox = errors.New("the object's node has no mailboxes")

// poll fetches the object's messages until ctx ends.
//
// A mailbox that is lost with its node sends no releases. So the link asks for its sendings
// whenever it may have a new mailbox, and every pullTime.
func (l *objectLink) poll(ctx context.Context, mailbox string) {
	var read session.Cursor
	var epoch float64
	var asked time.Time
	answered, pause := time.Now(), time.Millisecond
	for ctx.Err() == nil {
		var secrets []any
		if time.Since(asked) >= pullTime {
			secrets, asked = l.listDelivered(), time.Now()
		}
		reply, waited, err := l.pollOnce(ctx, mailbox, epoch, read.Last(epoch), secrets)
		switch {
		case err == errNoMailbox: // then no object there holds anything
			asked = time.Time{}
			l.dispatch(ctx, &read, engine.Args{nil, nil, nil, secrets})
		case err != nil:
			asked = (time.Time{})
			if time.Since(answered) > unclaimedTime && ctx.Err() == nil {
				l.breakOff()
			}
		default:
			if isUsed := reply.Bool(4); !isUsed || epoch != 0 && reply.Number(0) != epoch {
				asked = time.Time{}
			}
			answered, epoch = time.Now(), reply.Number(0)
			l.dispatch(ctx, &read, reply)
			if waited || len(reply.List(2)) > 0 {
				pause = time.Millisecond
				continue
			}
		}
		if pause = min(4*pause, maxPushPause); !l.pause(ctx, pause) {
			return
		}
	}
}

// pollOnce makes one poll, which waits for news unless too many do.
func (l *objectLink) pollOnce(ctx context.Context, mailbox string, epoch float64, received int,
	secrets []any) (reply engine.Args, waited bool, _ error) {
	polls := &l.party.longPolls
	if waited = polls.Add(1) <= maxLongPolls; waited {
		defer polls.Add(-1)
	} else {
		polls.Add(-1)
	}
	raw, err := l.push(ctx, pushPoll, mailbox, []any{epoch, float64(received), secrets, !waited},
		pullTime+pushTime)
	content, _ := decodeContent(callPayload, raw)
	list, _ := content.([]any)
	if err == nil && list == nil {
		err = errNoMailbox
	}
	return list, waited, err
}

func (l *objectLink) listDelivered() (secrets []any) {
	l.party.mu.Lock()
	defer l.party.mu.Unlock()
	for _, s := range l.sendings {
		if s.delivered {
			secrets = append(secrets, s.secret)
		}
	}
	return secrets
}

// dispatch takes the reply of a poll: see sessions.servePoll.
func (l *objectLink) dispatch(ctx context.Context, read *session.Cursor, reply engine.Args) {
	l.party.mu.Lock()
	defer l.party.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	messages, gone := reply.List(2), reply.List(3)
	for i := range messages {
		if !read.Advance(reply.Number(0), reply.Int(1)+i) {
			continue
		}
		switch a := messages.List(i); a.Text(0) {
		case messageRelease:
			l.sendings[a.Text(1)].release(a.Int(2))
		case messageCall:
			l.serve(a, reply.Number(0), float64(reply.Int(1)+i))
		}
	}
	for i := range gone {
		if s := l.sendings[gone.Text(i)]; s != nil {
			s.delivered = false // the next poll must not ask again before JavaScript has closed it
			s.release(allStubs)
		}
	}
}

func (l *objectLink) serve(call engine.Args, epoch, number float64) {
	in := l.party.in
	var offered *sending
	l.serving++
	l.sendings[call.Text(1)].serve(&servedCall{index: call.Int(2), arg: call.Bytes(3), back: l,
		offer: func(s *sending, v *payload) {
			offered = s
			l.attach(s, v)
		},
		screen: func(raw []byte) []byte {
			to := in.findProgram(l.id)
			if to == nil {
				return nil
			}
			return in.iso.rt.screenReply(in.iso.version.Program, to.Worker, raw)
		},
		reply: func(raw []byte, err error) {
			if offered != nil { // the object opens its stubs a moment after it has the answer
				time.AfterFunc(unclaimedTime, func() {
					l.party.mu.Lock()
					defer l.party.mu.Unlock()
					offered.delivered = true
				})
			}
			l.post(messageAnswer, epoch, number, raw, err != errStubGone)
			l.serving--
			l.review()
		}})
}
