package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/client"
)

// argument is a request to check the argument of a call that a user typed.
type argument struct {
	Class, Method string
	JSON          json.RawMessage
}

// CheckArgument asks a node whether the JSON argument of a call has something that the method does
// not read, which may be mistyped: see actor.Method.CheckJSON. It returns nil if the request fails.
func CheckArgument(ctx context.Context, c *client.Client, class, method string, arg []byte) error {
	q, err := json.Marshal(argument{class, method, arg})
	if err != nil {
		return err
	}
	if why, err := c.Request(ctx, "", requestArgument, q); err == nil && len(why) > 0 {
		return &actor.Error{
			Code:    actor.CodeBadArgument,
			Outcome: actor.DidNotRun,
			Message: string(why),
		}
	}
	return nil
}

// answerArgument responds with the reason why the argument is invalid. The response is empty if the
// argument is valid, or if the method is unknown and the call will fail anyway.
func (a *Admin) answerArgument(_ context.Context, body []byte) ([]byte, error) {
	var q argument
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, errors.New("the request has no argument")
	}
	if why := a.checkArgument(&q); why != "" {
		return []byte(why), nil
	}
	return nil, nil
}

func (a *Admin) checkArgument(q *argument) string {
	for _, c := range a.cfg.Classes {
		if m, ok := c.Method(q.Method); ok && c.Name() == q.Class {
			if err := m.CheckJSON(q.JSON); err != nil {
				return fmt.Sprintf("method %s of class %s cannot read its argument of type %v: %v",
					q.Method, q.Class, m.Arg, err)
			}
		}
	}
	return ""
}
