package ops

import (
	"context"
	"errors"
)

// RunSchedule makes a schedule of the object Class/Key due now, at most once. It does not wait for
// the schedule's method. After any error but ErrMayHaveRun, it has changed nothing.
func (c *Client) RunSchedule(ctx context.Context, object, name string) error {
	if name == "" {
		return errors.New("cannot run a schedule without a name; inspect lists the names")
	}
	return c.Change(ctx, ChangeRequest{Object: object, RunSchedule: name})
}

// RunAlarm is like RunSchedule for the object's alarm.
func (c *Client) RunAlarm(ctx context.Context, object string) error {
	return c.Change(ctx, ChangeRequest{Object: object, RunAlarm: true})
}

// FailedAlarms lists the objects that have a failed alarm. Summaries has their errors.
func (c *Client) FailedAlarms(ctx context.Context, q ObjectsRequest) (*Objects, error) {
	return askJSON[Objects](ctx, c, "failed-alarms", &q)
}

// RunFailedAlarm is like RunAlarm, but returns ErrNoFailedAlarm unless the alarm has failed.
func (c *Client) RunFailedAlarm(ctx context.Context, object string) error {
	return c.Change(ctx, ChangeRequest{Object: object, RunFailedAlarm: true})
}

// DropFailedAlarm discards the failed alarm of an object, or returns ErrNoFailedAlarm.
func (c *Client) DropFailedAlarm(ctx context.Context, object string) error {
	return c.Change(ctx, ChangeRequest{Object: object, DropFailedAlarm: true})
}
