package flow

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/internal/traits"
)

// setReplay lets the command "runs check" replay copies of the class's runs. It follows setTraits.
func setReplay[A any](name string, version int, fn func(*Flow, A) error) actor.ClassOption {
	replay := func(ctx context.Context, key string, stateVersion int,
		storage map[string][]byte) traits.Replay {
		s := hosting.NewState(snapshot{values: storage},
			replayRuntime{id: actor.ID{Class: name, Key: key}})
		o := &object[A]{run: run{s: s, host: noHost{}, version: version}, fn: fn}
		return o.replay(ctx, stateVersion, o.callFlow)
	}
	return func(o *hosting.ClassOptions) { o.Traits.Replay = replay }
}

// replay reports what the run's next pass would find. It uses a probe, so the rules are those of a
// real pass, and no step begins.
func (r *run) replay(ctx context.Context, stateVersion int, fn func(*Flow) error) traits.Replay {
	_, err := r.s.Storage().Get(ctx, journal.RunKey, &r.head)
	if err == nil && !r.head.Active() {
		return traits.Replay{}
	}
	out := traits.Replay{Active: true, Version: r.head.Version, Step: r.head.Step}
	if stateVersion > r.version {
		err = fmt.Errorf("the run is stored in version %d, and this build has version %d; "+
			"release its function under the higher number", stateVersion, r.version)
	}
	if err = cmp.Or(err, r.load(ctx)); err != nil {
		out.Problem = err.Error()
		return out
	}
	makePass := func() *Flow {
		f := r.newPass(ctx)
		f.probe = &probe{replay: &out}
		f.runCode(fn)
		return f
	}
	f := makePass()
	if f.stop != nil && f.stop.deferred != "" { // see Flow.execute
		r.recovered = len(f.steps) + 1
		f = makePass()
	}
	out.Step = f.pass.Last()
	if f.stop == nil {
		_, err = f.pass.End(r.head, now())
	} else {
		err = cmp.Or(f.stop.stuck, f.stop.broken)
		if r.head.Step != out.Step { // a stored head may name the last step, not the failed one
			out.Step = cmp.Or(f.stop.failed, out.Step)
		}
	}
	if err != nil {
		out.Problem = err.Error()
		out.WasStuck = r.head.State == journal.Stuck && r.head.Step == out.Step
	}
	// A repair cures a failed compensation, but not a stored step that this build leaves out.
	undoFailed := f.stop != nil && f.stop.undoFailed
	if _, err := f.pass.End(r.head, now()); err != nil && out.WasStuck && undoFailed {
		out.Problem, out.WasStuck = err.Error(), false
	}
	return out
}

// noteLost records a stored field that the run would go on without. partial says that the value has
// looked renamed since its first read, so this build is not the cause.
func (p *probe) noteLost(step string, l codec.Lost, partial bool) {
	if p == nil || p.replay == nil {
		return
	}
	out, where := p.replay, "the argument"
	if step != "" {
		where = fmt.Sprintf("the result of step %q", step)
	}
	text := fmt.Sprintf("the stored field %q of %s matches no field of the type", l.Field, where)
	if l.Fits != "" {
		text += fmt.Sprintf(", and %q gets no value", l.Fits)
	}
	if l.Fits != "" && !partial {
		out.Renamed = cmp.Or(out.Renamed, text)
	}
	if !slices.Contains(out.Warnings, text) && len(out.Warnings) < warnedMost {
		out.Warnings = append(out.Warnings, text)
	}
}

// replayRuntime has only the methods that a probe uses.
type replayRuntime struct {
	hosting.Runtime
	id actor.ID
}

func (r replayRuntime) ID() actor.ID       { return r.id }
func (replayRuntime) Logger() *slog.Logger { return slog.New(slog.DiscardHandler) }

// snapshot is a read-only copy of a run's storage. It has only the methods that a probe uses.
type snapshot struct {
	hosting.Backend
	values map[string][]byte
}

func (s snapshot) Get(_ context.Context, key string) ([]byte, bool, error) {
	value, ok := s.values[key]
	return value, ok, nil
}

func (s snapshot) List(_ context.Context, o actor.ListOptions, _ int) ([]actor.Entry, bool, error) {
	var entries []actor.Entry
	for key, value := range s.values {
		if key >= o.Start && (o.End == "" || key < o.End) {
			entries = append(entries, actor.Entry{Key: key, Value: hosting.NewValue(value)})
		}
	}
	slices.SortFunc(entries, func(a, b actor.Entry) int { return strings.Compare(a.Key, b.Key) })
	return entries, false, nil
}
