package flow

import (
	"context"

	"github.com/ringfence/ringfence/actor/internal/run/journal"
)

// isStuckUndoing reports whether the run is stuck after its compensation has begun. The state stuck
// hides that. A Cancel would then stop nothing, and only make the failure count as a cancellation.
func (r *run) isStuckUndoing(ctx context.Context, fn func(*Flow) error) (bool, error) {
	if r.head.State != journal.Stuck {
		return false, nil
	}
	if err := r.load(ctx); err != nil {
		return false, err
	}
	if undoing := r.steps.HasUndo(); undoing || r.passing {
		return undoing, nil
	}
	// A compensation may fail before its first step, which only the code knows.
	f := r.newPass(ctx)
	f.probe = new(probe)
	f.runCode(fn)
	if f.stop != nil && f.stop.broken != nil {
		return false, f.stop.broken
	}
	return f.stop != nil && f.pass.Undoes(), nil
}

// cancel reports whether the run has accepted. Its error may be [ErrCompensating].
func (r *run) cancel(ctx context.Context, fn func(*Flow) error) (bool, error) {
	if undoing, err := r.isStuckUndoing(ctx, fn); err != nil {
		return false, err
	} else if undoing {
		return false, ErrCompensating
	}
	head := r.head
	if !head.Cancelable() {
		return false, nil
	}
	if err := r.notify(ctx, true); err != nil {
		return false, err
	}
	head.Cancel, head.Canceled = true, true
	err := r.save(ctx, head, nil, nil)
	if err == nil && r.interrupt != nil {
		r.interrupt()
	}
	return true, err
}
