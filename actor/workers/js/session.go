package js

import (
	"crypto/rand"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/session"
)

// A function or an RpcTarget stays in its instance, and the other side gets a stub. The targets of
// one value are a sending, which has a secret. Only that instance knows the secret, so a stub never
// reaches another. Nothing is stored.
//
//	a stub calls                through                        in
//	an entrypoint, its caller   a callback in this process     session_call.go
//	an object                   a call, which is an event      session_object.go
//	an object's caller          a poll of that caller          session_link.go, session_mailbox.go

const (
	maxExports = 10_000 // targets that the stubs of other instances keep in one instance
	// unclaimedTime is how long a sending lasts without a sign of its holder, which may have died.
	unclaimedTime = 50 * time.Second
	// restTime is how long a session counts as work after a call. The next call often follows.
	restTime = time.Second
	// sendingSize is about the memory of a sending in Go, with its timer.
	sendingSize = 512
)

var errStubGone = &actor.Error{Code: actor.CodeAborted, Outcome: actor.DidNotRun,
	Message: "The execution context which hosts this callback is no longer running."}

var errStubLost = &actor.Error{Code: actor.CodeAborted, Outcome: actor.MayHaveRun,
	Message: "The execution context which hosts this callback has ended during the call."}

var errTooManyExports = engine.Throw("RangeError", "cannot send a function or an RpcTarget: "+
	"other objects and requests hold %d stubs of this one; dispose each stub after its last use, "+
	"as `using` does", maxExports)

// sessions has the stubs of a Runtime. mu guards all types of the session files.
type sessions struct {
	mu        sync.Mutex
	parties   map[*instance]*party
	sendings  map[string]*sending // by their secrets
	mailboxes map[string]*mailbox // likewise
	stopped   bool                // no poll waits any more

	longPolls atomic.Int32 // in flight; see maxLongPolls
	heldBytes atomic.Int64 // by objects that only stubs have kept from the last eviction
}

// party is an instance that has sent or received stubs. Other instances pay nothing for sessions.
type party struct {
	*sessions
	in    *instance
	ended bool

	sent    map[int]*sending // by their numbers in runtime/rpc-export.js
	exports int              // targets in them
	imports map[int]*receipt
	served  map[int]*servedCall
	links   map[actor.ID]*objectLink
	outbox  session.Outbox[func(error)]
	replies serial // of its callbacks

	listens bool          // see listen
	own     int           // sendings and receipts of new RpcStub, on which nobody else depends
	kept    int           // sendings and receipts that keep an entrypoint alive for its caller
	unkept  chan struct{} // closed when neither those nor calls are left; nil if nobody waits

	running int // calls
	work    *work
	rest    *time.Timer
}

// sending is the targets of one value, as their instance knows them.
type sending struct {
	party  *party
	number int
	count  int
	secret string
	scope  *scope // where its callbacks run
	method string // that has opened the session: Authorize sees each use as a call of it

	unclaimed *time.Timer
	keeps     bool        // it counts in party.kept
	isOwn     bool        // it counts in party.own
	link      *objectLink // set if an object has its stubs
	delivered bool        // that object has them by now, or never will
}

func sessionFuncs() map[string]stepFunc {
	return map[string]stepFunc{
		"openSending":  (*step).openSending,
		"closeSending": (*step).closeSending,
		"receiveOwn":   (*step).receiveOwn,
		"adoptStub":    (*step).adoptStub,
		"useStub":      (*step).useStub,
		"takeStubCall": (*step).takeStubCall,
		"notePath":     (*step).notePath,
		"answerStub":   (*step).answerStub,
	}
}

// lockParty locks the sessions, and returns the instance's part in them.
func (in *instance) lockParty() *party {
	all := &in.iso.rt.sessions
	all.mu.Lock()
	return all.findParty(in)
}

// findParty makes a party if need be. That of an ended instance is in no table.
func (all *sessions) findParty(in *instance) *party {
	p := all.parties[in]
	if p != nil {
		return p
	}
	p = &party{sessions: all, in: in, ended: in.life.Err() != nil, sent: map[int]*sending{},
		imports: map[int]*receipt{}, served: map[int]*servedCall{},
		links: map[actor.ID]*objectLink{}, replies: serial{sessions: all}}
	if all.parties == nil {
		all.parties, all.sendings = map[*instance]*party{}, map[string]*sending{}
	}
	if !p.ended {
		all.parties[in] = p
		in.deliverAfter(in.life, p.end)
	}
	return p
}

// end breaks the stubs of an instance that has ended, and releases those that it holds. What it has
// sent before still leaves first.
func (p *party) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.parties, p.in)
	p.ended = true
	if p.rest != nil {
		p.rest.Stop()
	}
	for _, s := range p.sent {
		s.forget()
	}
	p.sendInOrder(nil, func(error) {
		for _, c := range p.served {
			c.reply(nil, errStubLost)
		}
		for _, r := range p.imports {
			if m, ok := r.route.(*mailbox); ok {
				m.abandonCalls(r)
			}
			r.disposeAll()
		}
		for _, l := range p.links {
			l.review()
		}
	})
}

// sendInOrder calls send with the lock held, after all that the instance has sent before. With a
// step, it also waits for the output gate and the lease. Otherwise a callback or its answer could
// reveal a write that is lost later.
func (p *party) sendInOrder(s *step, send func(error)) {
	ticket := p.outbox.Add(send)
	pass := func(err error) {
		p.outbox.Pass(ticket, err, func(send func(error), err error) { send(err) })
	}
	if s == nil {
		pass(nil)
		return
	}
	s.leave(func(err error) {
		p.mu.Lock()
		defer p.mu.Unlock()
		pass(err)
	})
}

// listen counts one operation while a call may come, or an object holds stubs. So a request does
// not look hung, and the host keeps an object's activation.
//
// An object's stubs and targets are also a pending.Listener. Otherwise a move to another isolate,
// an eviction or a deferred update would break them in a healthy cluster, and a plain callback
// cannot be told of that.
func (p *party) listen() {
	in := p.in
	in.mu.Lock()
	defer in.mu.Unlock()

	listens := len(p.sent) > 0 || in.object != nil && len(p.imports) > 0
	if listens != p.listens {
		p.listens = listens
		in.loop.Listen(listens)
	}

	// The end of the instance releases its stubs, but cutWork must still find them.
	if in.object != nil && in.life.Err() == nil {
		in.work.hasStubs = len(p.sent)+len(p.imports) > p.own
	}
}

// post runs a handler of runtime/objects.js in a later step.
func (p *party) post(sc *scope, from *lineage, name string, args ...any) {
	in := p.in
	c := callback{export: "event", args: append([]any{in.number, 0, name}, args...), lineage: from}
	if in.request != nil {
		in.request.post(c)
		return
	}
	in.mu.Lock()
	in.wake(in.loop.Post(&sc.Scope, c))
}

func (s *step) openSending(a engine.Args) (any, error) {
	p := s.in.lockParty()
	defer p.mu.Unlock()
	if p.ended {
		return nil, errOrphaned
	} else if p.exports+a.Int(1) > maxExports {
		return nil, errTooManyExports
	} else if err := s.in.calls.Take(sendingSize); err != nil {
		return nil, err
	}
	sent := &sending{party: p, number: a.Int(0), count: a.Int(1), secret: rand.Text(), scope: s.sc}
	sent.unclaimed = time.AfterFunc(unclaimedTime, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		sent.release(allStubs)
	})
	p.sent[sent.number], p.sendings[sent.secret] = sent, sent
	p.exports += sent.count
	p.listen()
	return nil, nil
}

// closeSending follows the disposal of a sending's last target.
func (s *step) closeSending(a engine.Args) (any, error) {
	p := s.in.lockParty()
	defer p.mu.Unlock()
	if sent := p.sent[a.Int(0)]; sent != nil {
		sent.forget()
		if sent.link != nil {
			sent.link.review()
		}
		p.listen()
		p.reviewKeep()
	}
	return nil, nil
}

func (s *sending) forget() {
	p := s.party
	s.unclaimed.Stop()
	p.in.calls.Release(sendingSize)
	delete(p.sent, s.number)
	delete(p.sendings, s.secret)
	p.exports -= s.count
	if s.keeps {
		p.kept--
	}
	if s.isOwn {
		p.own--
	}
	if s.link != nil {
		delete(s.link.sendings, s.secret)
	}
}

// allStubs stands for each index of a sending.
const allStubs = -1

// release lets JavaScript dispose a target. s may be nil.
func (s *sending) release(index int) {
	if s != nil && s.party.sent[s.number] == s {
		s.party.post(s.scope, unasked, "releaseTarget", s.number, index)
	}
}

// noteCall counts a call as declared work of an object, until restTime after endCall. Stops,
// hand-overs and immediate updates wait for no listener, and would otherwise cut a stream or a
// pipeline between two of its calls. Call it within an event.
func (p *party) noteCall() {
	p.running++
	if p.in.object == nil {
		return
	}
	before := p.work
	p.work = p.in.beginWork(promiseWork)
	if before != nil {
		before.end()
	}
}

func (p *party) endCall() {
	p.running--
	switch {
	case p.in.object == nil || p.ended:
		p.reviewKeep()
	case p.rest != nil:
		p.rest.Reset(restTime)
	default:
		p.rest = time.AfterFunc(restTime, func() {
			p.mu.Lock()
			defer p.mu.Unlock()
			if p.running == 0 && p.work != nil {
				p.work.end()
				p.work = nil
			}
		})
	}
}
