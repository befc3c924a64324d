package js

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/loader"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// An entrypoint of a loaded Worker is a service. Its name is that of a loopback, after a carriage
// return, the number of the stub and two limits. Only the isolate that has the stub knows that
// number, so the entrypoint has no address.
const loadedMark = "\r"

var errLoadedTransfer = engine.Throw("DataCloneError", "Entrypoints to dynamically-loaded "+
	"workers cannot be transferred to other Workers, because the system does not know how to "+
	"reload this Worker from scratch. Instead, have the parent Worker expose an entrypoint which "+
	"constructs the dynamic worker and forwards to it.")

// loadedCall is the part of a serviceUse that only a loaded entrypoint has.
type loadedCall struct {
	binding binding.Binding
	worker  *loadedWorker
	hold    *loadedHold
	limits  loader.Limits

	usage  loadedUsage
	served *instance    // nil until the code runs
	trace  *loadedTrace // nil without tails
}

// findLoadedCall returns nil unless name is that of a loaded entrypoint. Call it within a step.
func (iso *isolate) findLoadedCall(name string) *loadedCall {
	if !strings.HasPrefix(name, loadedMark) {
		return nil
	}
	head, rest, _ := strings.Cut(name[len(loadedMark):], "\n")
	props, export, _ := strings.Cut(rest, "\n")
	var number, millis, subRequests int
	_, err := fmt.Sscan(head, &number, &millis, &subRequests)
	w := iso.loadedWorkers[number]
	if err != nil || w == nil {
		return nil
	}

	// Target only orders the uses, apart from those of other services. They wait for the callback
	// of get, which may use any service.
	return &loadedCall{worker: w, limits: newLimits(millis, subRequests),
		binding: binding.Binding{Kind: binding.Service, Export: export, Props: props,
			Target: fmt.Sprintf("%s%p", loadedMark, w)}}
}

// openLoaded is the rest of openService for a loaded entrypoint.
func (u *serviceUse) openLoaded(c *loadedCall) error {
	if err := u.account.Take(u.charge); err != nil {
		return err
	}
	u.loaded = c
	c.hold = c.worker.hold(u.caller)

	// An object may load any number of Workers, and must not keep a turn for each.
	if turns := u.caller.serviceTurns; turns[u.Target] == nil {
		maps.DeleteFunc(turns, func(_ string, t *serviceTurn) bool { return closed(t.passed) })
	}
	return nil
}

// awaitLoaded waits for the code, if the use is one of a loaded entrypoint.
func (u *serviceUse) awaitLoaded(ctx context.Context) (err error) {
	c := u.loaded
	if c == nil {
		return nil
	}
	if u.target, err = c.hold.await(ctx); err != nil {
		return err
	}

	u.Target = u.target.Worker
	c.limits = c.limits.Within(c.worker.code.Limits)
	return nil
}

// endLoaded takes the place of counting a use of loaded code: its failures are no errors of the
// version that has loaded it. It returns the error for the log.
func (u *serviceUse) endLoaded(req *Request, e ServiceEvent, status int, err error) error {
	u.counted.Store(true)
	if u.loaded != nil {
		u.sendTails(req, e, status, err)
	}
	if err == nil {
		return nil
	}

	v := u.caller.iso.rt.viewVersion(u.target)
	return fmt.Errorf("%s%w", loadedPrefix, v.describeError(err))
}

// blameLoaded returns the caller's exception if loaded code is itself the cause of err, or else
// nil. An error of the system would have the caller's messages retried without end.
func (u *serviceUse) blameLoaded(err error) error {
	if loadedOf(u.target) == nil {
		return nil
	}
	if _, ok := errors.AsType[*engine.Thrown](err); ok {
		return err
	}
	if text := explainLoadedBreak(err); text != "" {
		return engine.Throw("Error", "%s", text)
	}
	if err == errHung {
		return engine.Throw("Error", "%v", err)
	}
	return nil
}

// loadedUsage is what one call of loaded code has used. The isolate's lock guards it.
type loadedUsage struct {
	cpu    time.Duration
	sent   int // subrequests
	logged int // see loader.Throttle

	isReported bool // by evictSpent
}

// findUsage returns what a step of loaded code counts against.
func (s *step) findUsage() *loadedUsage {
	return cmp.Or(s.findCallUsage(), s.in.guest.allowance.usage)
}

// findCallUsage returns nil unless the step works for a call. s may be nil.
func (s *step) findCallUsage() *loadedUsage {
	if s == nil {
		return nil
	}
	if c := s.in.findLoadedCall(); c != nil {
		return &c.usage
	}
	if u := s.findFacetUse(); u != nil {
		return &u.usage
	}
	return nil
}

// findLoadedCall returns the call that a request of loaded code works for, or nil. What such code
// does through its own ctx.exports belongs to the same call.
func (in *instance) findLoadedCall() *loadedCall {
	u := in.findServiceUse()
	for u != nil && u.loaded == nil {
		u = u.caller.findServiceUse()
	}
	if u == nil || u.loaded.worker != in.iso.version.loaded {
		return nil
	}
	return u.loaded
}

// findLimits returns the limits of a step of loaded code.
func (s *step) findLimits() loader.Limits {
	if c := s.in.findLoadedCall(); c != nil {
		return c.limits
	}
	return s.in.iso.version.loaded.code.Limits
}

func findStepLimit(p *program.Program) time.Duration { return cmp.Or(p.CPU, stepTime) }

// findCPULimit returns how long the step may run. The field limits.cpuMs is for a whole call.
func (s *step) findCPULimit() time.Duration {
	v := s.in.iso.version
	limit := findStepLimit(v.Program)
	if v.loaded == nil {
		return limit
	}
	if total := s.findCPUCeiling(); total > 0 {
		return max(min(limit, total-s.findUsage().cpu), 1)
	}
	return limit
}

// chargeLoaded counts the CPU time of a step of loaded code. It returns the step's error, or one
// that breaks the isolate if many short steps have used up the limit.
func (s *step) chargeLoaded(spent time.Duration, err error) error {
	usage := s.findUsage()
	usage.cpu += spent
	if t := s.findTrace(); t != nil {
		t.addCPU(spent)
	}

	switch limit := s.findLimits().CPU; {
	case limit == 0 || usage.cpu <= limit || errors.Is(err, engine.ErrBroken):
	case usage.cpu > s.findCPUCeiling():
		return engine.ErrTime
	default:
		s.evictSpent()
	}
	return err
}
