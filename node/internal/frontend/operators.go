package frontend

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Operators checks and logs the calls of people and their scripts.
type Operators interface {
	// CheckObject returns an error unless the sender of ctx may use an object.
	CheckObject(context.Context, actor.ID) error
	NoteChange(ctx context.Context, action, subject string)
}

// checkTime limits the check of a deployer's call.
const checkTime = 2 * time.Second

// admitOperator refuses a deployer's call beyond its stores, and logs the calls with which
// operators use stores and workflows, and repair runs. It reports whether the call may go on.
//
// The first use of a store may have to ask other nodes. That holds up the connection, which keeps
// the order of its calls, and delays nobody else.
func (s *session) admitOperator(frame uint64, c *transport.Call) bool {
	isDeployer, operators := s.who.Role == tcp.RoleDeployer, s.f.cfg.Operators
	if !isDeployer && !binding.IsStoreClass(c.Class) && !binding.IsWorkflowClass(c.Class) &&
		c.Method != "Repair" {
		return true
	}
	id := actor.ID{Class: c.Class, Key: c.Key}
	ctx, cancel := context.WithTimeout(access.WithPeer(s.f.ctx, s.describePeer()), checkTime)
	defer cancel()
	err := operators.CheckObject(ctx, id)
	if err == nil {
		operators.NoteChange(ctx, "call", id.String()+" "+c.Method)
		return true
	}
	r := transport.Reply{Code: uint16(actor.CodeUnreachable), Outcome: uint8(actor.DidNotRun),
		Message: err.Error()}
	if transport.CodeOf(err) == transport.CodeForbidden {
		r.Code = uint16(actor.CodeForbidden)
	}
	s.reply(frame, &r)
	return false
}
