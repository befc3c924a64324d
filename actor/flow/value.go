package flow

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
)

// readArgument decodes the run's argument, or stops the pass.
func (f *Flow) readArgument(into any) bool {
	const what = "the argument"
	f.checkLost(what, f.read(journal.ArgumentKey, into, what), f.version, false)
	return f.stop == nil
}

// readResult decodes the value of a step that has succeeded, or stops the pass.
func (f *Flow) readResult(s journal.Step, into any) {
	const what = "the result of this step"
	switch {
	case s.Lost != "":
		f.stick(fmt.Errorf("cannot read the reply of step %q: %s; deploy code that passes nil "+
			"as the reply, or supply it with `ringfence runs resolve`", s.Name, s.Lost))
	case s.HasValue:
		lost, version := f.read(s.ValueKey(), into, what), cmp.Or(s.Version, f.version)
		if s.Kind != journal.Work {
			// It is usual to want only a part of another's value.
			lost = slices.DeleteFunc(lost, func(l codec.Lost) bool { return l.Fits == "" })
			if len(lost) > 0 && s.Strict && s.Number == len(f.steps) { // no pass has used it yet
				s.Strict, s.Partial = false, true
				if f.probe == nil {
					f.ok(f.r.save(f.ctx, f.r.head, new(s), nil))
				}
			}
			if !s.Strict {
				version = 0
			}
		}
		f.checkLost(what, lost, version, s.Partial)
	case s.Kind != journal.Call: // the method of a Call may return no value
		f.stick(fmt.Errorf("step %q has finished without a result, and the code wants one", s.Name))
	}
}

// read decodes a stored value, or stops the pass. It returns the fields that into has no place for.
func (f *Flow) read(key string, into any, what string) []codec.Lost {
	value, found, err := actor.Get[actor.Raw](f.ctx, f.r.s.Storage(), key)
	if !f.ok(err) {
		return nil
	}
	if !found {
		f.stick(fmt.Errorf("%s is missing in the run's storage", what))
		return nil
	}
	lost, err := codec.UnmarshalLost(value, into)
	if err != nil {
		f.stick(fmt.Errorf("%s does not fit its type: %w", what, err))
	}
	return lost
}

// checkLost stops the pass if a field seems to have been renamed: the run would go on with a zero
// in its place. version has stored the value. Code of a later one is trusted to expect that.
// partial is journal.Step.Partial.
func (f *Flow) checkLost(what string, lost []codec.Lost, version int, partial bool) {
	for _, l := range lost {
		if l.Fits != "" && f.r.version <= version {
			f.stick(fmt.Errorf("%s does not fit its type: the stored field %q matches no field "+
				"of the type, and %q gets no value; restore the field, or raise the flow's "+
				"version if the two are unrelated", what, l.Field, l.Fits))
			return
		}
		f.probe.noteLost(f.pass.Last(), l, partial)
		if !slices.Contains(f.r.warned, l.Field) && len(f.r.warned) < warnedMost {
			f.r.warned = append(f.r.warned, l.Field)
			f.r.s.Logger().Warn("a stored field matches no field of the type", "effect",
				"the run continues without it", "step", f.pass.Last(), "in", what, "field", l.Field,
				"missing", l.Fits)
		}
	}
}

// warnedMost bounds the lost fields that one activation logs.
const warnedMost = 16
