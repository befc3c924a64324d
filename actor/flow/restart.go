package flow

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
)

// restart lets a run that has failed begin again, and reports whether it has acted.
func (o *object[A]) restart(ctx context.Context, q runs.Repair) (bool, error) {
	if !o.head.AcceptsRestart(q) {
		return false, nil
	}
	if err := o.load(ctx); err != nil {
		return false, err
	}

	kept, err := o.steps.Before(q.From)
	if err != nil {
		return false, err
	}
	head := o.head.Restarted()
	// The rule: the keys change if, and only if, a compensation has run. With the old keys, another
	// system would take the new charge for the refunded one. With new keys and no compensation, it
	// would charge twice.
	if o.steps.HasUndo() {
		head.Nonce = nextNonce(head.Nonce)
	}
	next := &run{s: o.s, host: o.host, version: o.version, head: head, steps: kept}
	if err := next.checkFit(ctx, o.callFlow); err != nil {
		return false, err
	}

	before := o.head
	if err := o.storeRestart(ctx, head, kept, q.DropEvents); err != nil {
		return false, err
	}
	o.host.Run().CountStart()
	o.s.Logger().Info("an operator has repaired a run", "action", q.Action, "step", q.From,
		"error", before.Error)
	return true, nil
}

// nextNonce is not random, so that a restart which is repeated after a restore has the same keys.
func nextNonce(nonce string) string {
	sum := sha256.Sum256([]byte(nonce))
	return hex.EncodeToString(sum[:16])
}

// checkFit returns an error if the next pass would find the run stuck. The code may have changed
// since the run has failed, and a stuck run can no longer be restarted from an earlier step.
func (r *run) checkFit(ctx context.Context, fn func(*Flow) error) error {
	f := r.newPass(ctx)
	f.probe = new(probe)
	f.runCode(fn)

	var misfit error
	switch {
	case f.stop == nil:
		_, misfit = f.pass.End(r.head, now())
	case f.stop.broken != nil:
		return f.stop.broken
	default:
		misfit = f.stop.stuck
	}
	switch {
	case misfit == nil:
		return nil
	case len(r.steps) == 0:
		return journal.RefuseRestart("it would be stuck: %v; deploy code that fits it", misfit)
	}
	return journal.RefuseRestart("it would be stuck: %v; or restart it from an earlier step",
		misfit)
}

// storeRestart replaces the run's records. The limits of steps and events let that fit into one
// batch, so a crash leaves the run either failed or restarted.
func (r *run) storeRestart(ctx context.Context, head journal.Run, kept journal.Steps,
	dropsEvents bool) error {
	var keys []string
	dropped := map[string]bool{} // the names of events
	for name, s := range r.steps {
		if kept[name] != nil {
			continue
		}
		keys = append(keys, journal.StepKey+name)
		switch {
		case s.Kind != journal.Wait:
			keys = append(keys, s.ValueKey())
		// The event of a compensation must not answer the next one. An operator's value is no event.
		case s.Undo, s.Repaired == runs.Resolve:
			dropped[name] = true
		}
	}
	events, err := r.listEventKeys(ctx, func(name string) bool {
		return dropped[name] || dropsEvents && kept[name] == nil
	})
	if err != nil {
		return err
	}
	keys = slices.Concat(keys, events[journal.EventKey], events[journal.JSONKey],
		events[journal.AsideKey])
	head.Events = max(0, head.Events-len(events[journal.EventKey]))

	storage := r.s.Storage()
	err = storage.Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
		for some := range slices.Chunk(keys, actor.MaxKeysPerCall) {
			if _, err := storage.Delete(ctx, some...); err != nil {
				return err
			}
		}
		if err := storage.SetExpiry(ctx, time.Time{}); err != nil {
			return err
		}
		if err := r.wakeAt(ctx, now()); err != nil {
			return err
		}
		return r.save(ctx, head, nil, nil)
	})
	if err == nil {
		r.steps = kept
		r.recovered = 0
	}
	return err
}

// listEventKeys returns the stored keys of the events whose names match, by their prefix.
func (r *run) listEventKeys(ctx context.Context,
	matches func(name string) bool) (map[string][]string, error) {
	keys := map[string][]string{}
	for _, prefix := range []string{journal.EventKey, journal.JSONKey, journal.AsideKey} {
		for e, err := range r.s.Storage().All(ctx, actor.ListOptions{Prefix: prefix}) {
			if err != nil {
				return nil, err
			}
			if matches(e.Key[len(prefix):]) {
				keys[prefix] = append(keys[prefix], e.Key)
			}
		}
	}
	return keys, nil
}
