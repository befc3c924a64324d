package deploy

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"time"

	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

const (
	// queueTime is how long an overtaken deployment keeps trying. Its files are held that long.
	queueTime = holdTime / 2
	// The pause before an attempt is random, and its limit doubles from the first to the last.
	firstPause, lastPause = 50 * time.Millisecond, 2 * time.Second
)

// complete announces the change, waits until it is loaded, and switches. If another deployment
// comes first, it begins again, so that every check sees the table that the switch replaces.
func (d *deployment) complete(ctx context.Context) error {
	warnings := len(d.result.Warnings)
	err := d.attempt(ctx)
	began := time.Now()
	for pause := firstPause; mayRepeat(err) && d.first != nil; pause = min(2*pause, lastPause) {
		if sleep.For(ctx, mathrand.N(pause)) != nil {
			return fmt.Errorf("other deployments have kept it waiting: %w", context.Cause(ctx))
		}
		if time.Since(began) > queueTime {
			return fmt.Errorf("other deployments have kept it waiting for %v; try again, with "+
				"fewer at a time", queueTime)
		}
		// With the same ID, a late request or report of the last attempt would count for this one.
		d.change.ID, d.change.Waits = rand.Text(), true
		d.result.Warnings = d.result.Warnings[:warnings]
		if err = d.recheck(ctx); err == nil {
			err = d.attempt(ctx)
		}
	}
	return err
}

func mayRepeat(err error) bool {
	return (errors.Is(err, plan.ErrOvertaken) || errors.Is(err, plan.ErrQueued)) &&
		!errors.Is(err, ErrInDoubt)
}

// recheck looks again at the classes that the deployment drops for being empty.
func (d *deployment) recheck(ctx context.Context) (err error) {
	if code := d.change.Code; code != nil && len(code.Empty) > 0 {
		code.Empty, err = d.emptyClasses(ctx, code.Exports)
	}
	return err
}

func (d *deployment) attempt(ctx context.Context) error {
	id := &request{ID: d.change.ID}
	err := d.announce(ctx)
	if errors.Is(err, plan.ErrQueued) {
		return err
	}
	switching := err == nil
	if switching {
		var r *response
		if r, err = d.ask(ctx, requestSwitch, id); err == nil {
			d.result.Table = r.Number
			return nil
		}
		if _, refused := transport.Answer(err); refused && !transport.Transient(err) {
			if r, _ = d.ask(ctx, requestProgress, id); r != nil && !r.Announced {
				err = plan.ErrOvertaken // the refusal has no code that says so
			}
		}
	}
	// A switch may still be on its way. After the abort it has had its effect, or never will.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTime)
	defer cancel()
	switch r, silent := d.ask(ctx, requestAbort, id); {
	case silent != nil && switching:
		return fmt.Errorf("%w; %w", err, ErrInDoubt)
	case silent == nil && r.Number != 0:
		d.result.Table = r.Number
		return nil
	}
	return err
}

func (d *deployment) announce(ctx context.Context) error {
	r, err := d.ask(ctx, requestAnnounce, &request{Change: &d.change, Preview: d.change.Preview})
	switch {
	case err != nil:
		return err
	case r.Queued:
		return plan.ErrQueued
	case r.Pending == nil || r.Pending.Worker == nil:
		return plan.ErrOvertaken
	}
	if err := d.checkUnchanged(ctx, r.Pending.Worker); err != nil {
		return err
	}
	if err := d.checkRollback(ctx, r.Pending); err != nil {
		return err
	}
	d.describe(r.Pending)
	if err := d.sendFiles(ctx); err != nil { // once more: see fileObject.Alarm
		return err
	}
	without, err := d.await(ctx, func(r *response) ([]string, error) {
		if !r.Announced {
			return nil, plan.ErrOvertaken
		}
		return plan.Await(r.Reports, d.change.ID)
	})
	d.result.Without = append(d.result.Without, without...)
	if err != nil {
		return err
	}
	return d.checkRuns(ctx, r.Pending)
}

// checkUnchanged refuses a further attempt that would undo another deployment. It reads the table
// after the announcement: whatever changes the table later also ends that announcement.
func (d *deployment) checkUnchanged(ctx context.Context, announced *plan.Worker) error {
	if d.first == nil {
		d.first = announced
		return nil
	}
	r, err := d.ask(ctx, requestList, &request{Brief: true, Worker: d.change.Worker})
	if err != nil {
		return err
	}
	if r.Table == nil {
		return plan.ErrChanged
	}
	return r.Table.CheckUnchanged(d.first)
}
