package js

import (
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/pending"
)

// The host gives a large event minutes of overtime, so that a long job commits. But an endless loop
// that writes is a large event too, and blocks its isolate. So its owner has two ways to bring the
// CPU limit back: to lower that limit, and to replace the version. Loaded code is not trusted, and
// keeps to its limit.

// maxLargeStatements is how many large SQL statements of a step are exempt from its CPU limit.
// Without a bound, a loop over such statements would hardly be charged.
const maxLargeStatements = 8

// errLargeEventTime ends a large event that a higher CPU limit would have let continue.
var errLargeEventTime = fmt.Errorf("%w, in a large event; unless it is an endless loop, raise "+
	"limits.cpu_ms", engine.ErrTime)

// inOvertime reports whether the running step continues although it is past its CPU limit.
func (iso *isolate) inOvertime() bool {
	s := iso.step
	switch {
	case s == nil || !s.hasHostOvertime():
		return false
	case s.inLargeStatement:
		return true
	case iso.version.boundsLargeEvents():
		return false
	}

	isPastGrace := s.in.reviewVersion()
	return !isPastGrace
}

func (s *step) hasHostOvertime() bool {
	return s.in.object != nil && s.in.iso.version.loaded == nil &&
		s.in.object.host.InOvertime(s.ctx)
}

// boundsLargeEvents reports whether the CPU limit also holds for large events.
func (v *version) boundsLargeEvents() bool {
	return v.CPU > 0 && v.CPU < stepTime
}

// reviewVersion starts the grace period of an object's instance if another version has replaced its
// own, and reports whether that period is over. A changed secret also outdates the instance, but
// repairs no loop. So it starts no period, or it would end a healthy job.
func (in *instance) reviewVersion() (isPastGrace bool) {
	if in.object == nil {
		return false
	}

	in = in.root()
	rt, v := in.iso.rt, in.iso.version
	current := rt.cfg.Source.ForObject(in.object.id)
	delay := rt.findUpdate(v.Worker).Delay
	now := time.Now()

	in.mu.Lock()
	defer in.mu.Unlock()
	if current != nil && current.Version == v.Version { // perhaps after a rollback
		in.work.replaced = nil
		return false
	}

	if in.work.replaced == nil {
		in.work.replaced = new(pending.Update)
	}
	in.work.replaced.Note(now, delay)
	return in.work.replaced.IsPastGrace(now)
}

// beginLargeStatement exempts the rest of a statement from the CPU limit. Its time depends on the
// stored data: if a clean-up ran out of time, each later one would have more to delete.
func (s *step) beginLargeStatement() (end func()) {
	if s.largeStatements == maxLargeStatements || s.in.iso.version.loaded != nil {
		return func() {}
	}

	s.largeStatements++
	s.inLargeStatement = true
	endExemption := s.in.iso.vm.Exempt()
	return func() {
		endExemption()
		s.inLargeStatement = false
	}
}

// explainBreak adds the remedy to the error with which the step has broken its isolate.
func (s *step) explainBreak(err error) error {
	if errors.Is(err, engine.ErrTime) && s.hasHostOvertime() {
		return errLargeEventTime
	}
	return err
}
