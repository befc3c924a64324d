package admin

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// answerCall makes the call as a program would. A failed call is reported in the response, not as
// an error.
func (a *Admin) answerCall(ctx context.Context, body []byte) ([]byte, error) {
	var q CallRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	id, err := actor.ParseID(q.Object)
	if err != nil {
		return nil, err
	}
	// A program may send fields that the method does not know. A person who does so has mistyped
	// one.
	if q.Argument != nil {
		if why := a.checkArgument(&argument{id.Class, q.Method, q.Argument}); why != "" {
			return encodeJSON(&CallAnswer{Outcome: outcomeName(actor.DidNotRun), Error: why})
		}
	}
	out := CallAnswer{Outcome: outcomeName(actor.Ran)}
	result, err := a.cfg.Client().CallJSON(ctx, id.Class, id.Key, q.Method, q.Argument)
	if err != nil {
		out.Outcome, out.Error = outcomeName(actor.MayHaveRun), err.Error()
		if e, ok := errors.AsType[*actor.Error](err); ok {
			out.Outcome, out.App = outcomeName(e.Outcome), e.App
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
func (a *Admin) evict(ctx context.Context, at place, _ []byte) ([]byte, error) {
	id := at.object
	for began := time.Now(); ; {
		if active, running := a.cfg.Host.Look(at.shard, id); !active && len(running) == 0 {
			return encodeJSON(&Eviction{})
		}
		if a.cfg.Host.Evict(at.shard, id) {
			return encodeJSON(&Eviction{Evicted: true})
		}
		if ctx.Err() != nil || time.Since(began) > evictTime {
			return nil, errors.New("the object is in use: events of it run or wait")
		}
		time.Sleep(evictPause)
	}
}
