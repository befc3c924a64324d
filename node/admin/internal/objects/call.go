package objects

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/admin/internal/httpport"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

// callAs is the name of a call for a user, which only HTTP serves.
const callAs = "call-as"

// userCall is a call that may name a user.
type userCall struct {
	ops.CallRequest
	As *actor.Principal `json:"as"`
}

// answerCall makes a call for the sender of the request.
func (s *Service) answerCall(ctx context.Context, body []byte) ([]byte, error) {
	var q userCall
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	if q.As != nil {
		return nil, errors.New(`cannot call as s user: "call" runs as its sender; send the ` +
			"request to /v1/admin/" + callAs)
	}
	return s.call(ctx, &q.CallRequest)
}

// answerCallAs makes a call for the user that an operator names.
//
// The operator has the role admin, which may not name users in a cluster with certificates: see
// access.Caller. Other nodes trust this node's claim, so without the check here the token would get
// past every rule that Authorize has for admins.
func (s *Service) answerCallAs(ctx context.Context, body []byte) ([]byte, error) {
	if s.cfg.Encrypted {
		return nil, transport.Refuse(transport.CodeForbidden, "cannot call as a user: in a "+
			"cluster with certificates only gateways and nodes may name one; run call --as with "+
			"a gateway's certificate")
	}
	var q userCall
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	if q.As == nil || *q.As == (actor.Principal{}) {
		return nil, errors.New(`cannot call as s user: the request names no user; add "as" with ` +
			`s "name", s "role" or both`)
	}
	return s.call(actor.WithCaller(ctx, *q.As), &q.CallRequest)
}

// call makes the call as a program would. A failed call is reported in the response, not as an
// error.
func (s *Service) call(ctx context.Context, q *ops.CallRequest) ([]byte, error) {
	id, err := actor.ParseID(q.Object)
	if err != nil {
		return nil, err
	}
	// The call goes out with this node's certificate, which may use reserved methods too.
	if right := access.Method(q.Method); right != access.Use {
		if err := request.CheckRight(ctx, transport.Clip(q.Method), right); err != nil {
			return nil, err
		}
	}
	// A program may send fields that the method does not know. A person who does so has mistyped
	// one.
	if q.Argument != nil {
		if why := s.checkArgument(&Argument{id.Class, q.Method, q.Argument}); why != "" {
			return encodeJSON(&ops.CallAnswer{Outcome: outcomeName(actor.DidNotRun), Error: why})
		}
	}
	out := ops.CallAnswer{Outcome: outcomeName(actor.Ran)}
	result, err := s.cfg.Client().CallJSON(ctx, id.Class, id.Key, q.Method, q.Argument)
	if err != nil {
		out.Outcome, out.Error = outcomeName(actor.MayHaveRun), err.Error()
		if e, ok := errors.AsType[*actor.Error](err); ok {
			out.Outcome, out.App, out.Code = outcomeName(e.Outcome), e.App, e.Code.String()
			if e.Overloaded {
				httpport.SetRetryAfter(ctx, e.RetryAfter)
			}
		}
	} else if len(result) > 0 {
		out.Result = result
	}
	return encodeJSON(&out)
}

func outcomeName(o actor.Outcome) string { return strings.ReplaceAll(o.String(), " ", "-") }

// evictPause is the time between two attempts to evict an object, and evictTime is the timeout for
// all attempts.
const (
	evictPause = 10 * time.Millisecond
	evictTime  = time.Second
)

// evict drops an object from memory, as if it had been idle for long. What it stored stays.
func (s *Service) evict(ctx context.Context, at place, _ []byte) ([]byte, error) {
	id := at.object
	for began := time.Now(); ; {
		if active, running := s.cfg.Host.Look(at.shard, id); !active && len(running) == 0 {
			return encodeJSON(&ops.Eviction{})
		}
		if s.cfg.Host.Evict(at.shard, id) {
			return encodeJSON(&ops.Eviction{Evicted: true})
		}
		if ctx.Err() != nil || time.Since(began) > evictTime {
			return nil, errors.New("cannot evict the object: it has running or queued events")
		}
		time.Sleep(evictPause)
	}
}
