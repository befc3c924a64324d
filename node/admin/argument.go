package admin

import (
	"context"
	"encoding/json"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/admin/internal/objects"
	"github.com/ringfence/ringfence/transport/client"
)

// CheckArgument asks a node whether the JSON argument of a call has something that the method does
// not read, which may be mistyped: see hosting.Method.CheckJSON. It returns nil if the request
// fails.
func CheckArgument(ctx context.Context, c *client.Client, class, method string, arg []byte) error {
	q, err := json.Marshal(objects.Argument{Class: class, Method: method, JSON: arg})
	if err != nil {
		return err
	}
	if why, err := c.Request(ctx, "", objects.RequestArgument, q); err == nil && len(why) > 0 {
		return &actor.Error{
			Code:    actor.CodeBadArgument,
			Outcome: actor.DidNotRun,
			Message: string(why),
		}
	}
	return nil
}
