package frontend

import (
	"context"
	"encoding/binary"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// request answers a request on a goroutine of its own, because some of them ask other nodes. Their
// number is bounded.
func (s *session) request(id uint64, body []byte) {
	var q transport.Request
	if err := transport.DecodeRequest(body, &q); err != nil {
		s.c.Refuse(id, err.Error())
		return
	}
	if takes := access.Request(q.Name); !takes.Allows(s.who.Role) {
		s.respond(id, nil, transport.Refuse(transport.CodeForbidden, "%s", forbidden(s.who, takes)))
		return
	}
	if err := access.CheckClaim(s.who, q.Caller); err != nil &&
		access.Request(q.Name) != access.Connect { // those answer every caller alike
		s.respond(id, nil, transport.Refuse(transport.CodeForbidden, "%v", err))
		return
	}
	if q.Name == transport.RequestWithdraw {
		withdrawn, _ := binary.Uvarint(q.Body)
		s.running.withdraw(withdrawn)
		s.respond(id, nil, nil)
		return
	}
	q.Body = append([]byte(nil), q.Body...)
	select {
	case s.f.requests <- struct{}{}:
	default:
		s.respond(id, nil, transport.Refuse(transport.CodeBusy,
			"this node is answering too many questions; ask again"))
		return
	}
	ctx := transport.WithAttemptTimeout(s.f.ctx, time.Duration(q.PatienceMillis)*time.Millisecond)
	if p := s.findCaller(q.Name, q.Caller); p != nil {
		ctx = actor.WithCaller(ctx, actor.Principal(*p))
	}
	ctx = s.running.begin(access.WithPeer(ctx, s.describePeer()), id)
	s.f.background(func() {
		defer func() { <-s.f.requests }()
		defer s.running.withdraw(id)
		b, err := s.f.cfg.Request(ctx, q)
		s.respond(id, b, err)
	})
}

// findCaller returns the caller of a request, or nil.
//
// For the request "call", this node calls the object itself, so the owner never sees the sender's
// role. A gateway must therefore always act for a user there. Otherwise it could repair runs, by
// naming nobody or the console.
func (s *session) findCaller(request string, claimed *transport.Principal) *transport.Principal {
	isOperator := claimed == nil || *claimed == transport.Principal{Role: tcp.RoleAdmin}
	if request == "call" && s.who.Role == tcp.RoleGateway && isOperator {
		return new(transport.Principal)
	}
	return access.Caller(s.who, claimed)
}

func (s *session) describePeer() access.Peer {
	return access.Peer{Principal: s.who, Addr: s.c.RemoteAddr().String(),
		IsMember: s.c.Peer().Node != 0}
}

// PeerRole returns the role in the certificate of the program that has sent the request of ctx. It
// is empty without TLS, and for a request of this process.
func PeerRole(ctx context.Context) string { return access.FindPeer(ctx).Role }

// A request carries no time. If no request has arrived for quietTime, the next ones may have been
// held up: this node or the network may have stood still. A sender that has given up meanwhile has
// withdrawn them, and that arrives within doubtTime. No sender gives up as early as quietTime,
// unless its user tells it to.
const (
	quietTime = 500 * time.Millisecond
	doubtTime = 250 * time.Millisecond
)

// runningRequests are the requests of one connection that have no response yet.
type runningRequests struct {
	mu      sync.Mutex
	cancels map[uint64]context.CancelFunc // by the ID of the frame
	last    time.Time                     // when the last request or the connection arrived
	doubt   time.Time                     // see transport.WithDoubt
}

// begin returns the context of a request that has just arrived. It ends with the sender's patience,
// or when the request is withdrawn.
func (r *runningRequests) begin(ctx context.Context, id uint64) context.Context {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if now.Sub(r.last) > quietTime {
		r.doubt = now.Add(doubtTime)
	}
	r.last = now
	if r.cancels == nil {
		r.cancels = map[uint64]context.CancelFunc{}
	}
	if twin := r.cancels[id]; twin != nil {
		twin()
	}
	ctx, r.cancels[id] = context.WithTimeout(transport.WithDoubt(ctx, r.doubt),
		transport.AttemptTimeout(ctx))
	return ctx
}

// withdraw ends the context of a request.
func (r *runningRequests) withdraw(id uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if cancel := r.cancels[id]; cancel != nil {
		cancel()
		delete(r.cancels, id)
	}
}

func (r *runningRequests) withdrawAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, cancel := range r.cancels {
		cancel()
	}
}
