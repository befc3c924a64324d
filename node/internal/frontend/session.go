package frontend

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// session is one accepted connection.
type session struct {
	f       *Frontend
	c       *tcp.Conn
	who     tcp.Principal // by its certificate; empty without TLS
	streams *streams
	lane    *host.Lane // of a connection for calls
	late    lateReplies
	inParts atomic.Bool // the peer takes large results in parts
	running runningRequests

	life context.Context // ends with the connection
	end  context.CancelFunc

	class, method string // of the last call; the next one usually has the same
}

func newSession(f *Frontend, c *tcp.Conn) *session {
	s := &session{f: f, c: c, who: c.Peer().Principal}
	s.life, s.end = context.WithCancel(context.Background())
	s.running.last = time.Now()
	return s
}

// Closed implements tcp.Handler.
func (s *session) Closed(*tcp.Conn, error) {
	if s.lane != nil {
		s.lane.End()
	}
	s.running.withdrawAll()
	s.end()
}

// Frame implements tcp.Handler. It runs on the connection's reading goroutine. It blocks only if
// another goroutine can take over the reading (host.Lane).
func (s *session) Frame(c *tcp.Conn, h transport.Header, body []byte) {
	members := s.f.cfg.Members
	members.Heard(h.Epoch)
	if role := s.who.Role; role != "" && !access.Frames[h.Kind].Allows(role) {
		s.forbid(h, neededRight(h.Kind, body))
		return
	}
	switch h.Kind {
	case transport.KindCall:
		s.call(h, body)
	case transport.KindRaft:
		if err := members.Receive(c.Peer().Node, body); err != nil {
			s.f.log.Warn("connection closed: cannot read a Raft frame", "from", c.Peer().Node,
				"error", err)
			c.Close()
		}
	case transport.KindChunk:
		s.respond(h.ID, nil, members.ReceiveChunk(c.Peer().Node, body))
	case transport.KindRequest:
		if isSkipped(h) {
			s.respond(h.ID, nil, transport.Refuse(transport.CodeBusy, textSkipped))
			return
		}
		s.request(h.ID, body)
	case transport.KindGoAway, transport.KindError:
	default:
		c.Refuse(h.ID, fmt.Sprintf(
			"frames of kind %d are not known here: this node runs version %s",
			h.Kind, s.f.cfg.Version))
	}
}

func isSkipped(h transport.Header) bool { return h.Flags&transport.FlagSkipped != 0 }

// neededRight returns the right to name in the refusal of a frame. Not all who may send calls may
// repair runs, and advice to get one of their roles would not help.
func neededRight(kind transport.Kind, body []byte) access.Right {
	var c transport.Call
	if kind == transport.KindCall && transport.DecodeCall(body, &c) == nil && c.Method == "Repair" {
		return access.Change
	}
	return access.Frames[kind]
}

// forbid refuses a frame that the peer's role does not allow.
func (s *session) forbid(h transport.Header, takes access.Right) {
	why := forbidden(s.who, takes)
	if h.Kind != transport.KindCall {
		s.c.Refuse(h.ID, why)
		return
	}
	s.reply(h.ID, &transport.Reply{Code: uint16(actor.CodeForbidden),
		Outcome: uint8(actor.DidNotRun), Message: why})
}

func forbidden(who tcp.Principal, takes access.Right) string {
	what := "certificate"
	if who.Token != "" {
		what = "token"
	}
	return fmt.Sprintf("the %s %s/%s may not do that: it takes one of the roles %s",
		what, who.Role, who.Name, strings.Join(takes.Roles(), ", "))
}

func (s *session) call(h transport.Header, body []byte) {
	c := transport.Call{Class: s.class, Method: s.method}
	if err := transport.DecodeCall(body, &c); err != nil {
		s.reply(h.ID, &transport.Reply{
			Code:    uint16(actor.CodeBadArgument),
			Outcome: uint8(actor.DidNotRun),
			Message: err.Error(),
		})
		return
	}
	s.class, s.method = c.Class, c.Method
	if h.Flags&transport.FlagTakesParts != 0 && !s.inParts.Load() {
		s.inParts.Store(true)
	}
	s.streams.clock.advance(c.SentMillis)
	if takes := access.Method(c.Method); !takes.Allows(s.who.Role) {
		s.forbid(h, takes)
		return
	}
	if err := access.CheckClaim(s.who, c.Caller); err != nil {
		s.reply(h.ID, &transport.Reply{Code: uint16(actor.CodeForbidden),
			Outcome: uint8(actor.DidNotRun), Message: err.Error()})
		return
	}
	if (s.who.Role == tcp.RoleAdmin || s.who.Role == tcp.RoleDeployer) &&
		!s.admitOperator(h.ID, &c) {
		return
	}
	claimed := c.Caller
	c.Caller = access.Caller(s.who, claimed)
	if s.who.Role != "" && s.who.Role != tcp.RoleNode {
		c.Chain, c.Waiting, c.Cause = nil, 0, 0 // no object makes the call, whatever its sender says
	}
	s.streams.call(&c, &delivery{from: s, id: h.ID, certified: c.Caller != claimed,
		gateway: s.who.Role == tcp.RoleGateway, skipped: isSkipped(h)}, s.lane)
}
