package ops

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/transport"
)

// RunSchedule makes a schedule of the object Class/Key due now, at most once. It does not wait for
// the schedule's method. After any error but ErrMayHaveRun, it has changed nothing.
func (c *Client) RunSchedule(ctx context.Context, object, name string) error {
	if name == "" {
		return errors.New("cannot run a schedule without a name; inspect lists the names")
	}
	// An older owner would take the request for an import without data.
	got, err := askJSON[Checkup](ctx, c, "checkup", struct{}{})
	if transport.UnknownRequest(err) || err == nil && !got.CanHold {
		return errors.New("cannot run the schedule: a member may run a version before 0.3.0; " +
			"update all nodes first")
	} else if err != nil {
		return err
	}
	_, err = c.change(ctx, ChangeRequest{Object: object, RunSchedule: name}, false)
	return err
}

// RunAlarm is like RunSchedule for the object's alarm.
func (c *Client) RunAlarm(ctx context.Context, object string) error {
	got, err := askJSON[Checkup](ctx, c, "checkup", struct{}{})
	if transport.UnknownRequest(err) || err == nil && !got.CanRunAlarm {
		return errors.New("cannot run the alarm: a member may run a version before 0.6.0; " +
			"update all nodes first")
	} else if err != nil {
		return err
	}

	_, err = c.change(ctx, ChangeRequest{Object: object, RunAlarm: true}, false)
	return err
}
