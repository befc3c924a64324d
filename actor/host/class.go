package host

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/hosting"
)

type class struct {
	hosting.Class
	policy  tenure.Policy
	methods map[string]*method

	reserved     bool // see Options.Reserved
	steps        stepLimiter
	runs         runCounters
	constructors constructorCounts
	ownMessages  atomic.Uint64 // delivered from its objects here to others of the class

	movesAlarm sync.Once // logs once that a constructor moves its alarm
	tooOld     sync.Once // logs once that alarms wait because their objects have newer state

	repeats sync.Map    // has the methods of which limiting.warnOfRepeats has warned
	limited atomic.Bool // limiting.report has named one of its methods
}

type method struct {
	*hosting.Method
	pace pace
}

// method returns nil if callers cannot call a method of that name.
func (cl *class) method(name string) *method {
	if m := cl.methods[name]; m != nil {
		return m
	}
	other, ok := cl.Method(name) // see hosting.DefineTable
	if !ok {
		return nil
	}
	m := &method{Method: other}
	m.pace.waited() // nothing is known of it, so it must not run on a lane
	return m
}

// isQuiet reports whether a method is one of a family's own.
func (cl *class) isQuiet(method string) bool {
	f := cl.Options().Family
	return f != nil && f.Quiet(method)
}

func newClass(c hosting.Class, p tenure.Policy) *class {
	cl := &class{Class: c, policy: p, methods: make(map[string]*method)}
	cl.steps.limit, _ = c.Options().Traits.StepLimit()
	for _, name := range c.Methods() {
		if m, ok := c.Method(name); ok {
			cl.methods[name] = &method{Method: m}
		}
	}
	return cl
}

// addClasses fills the class table. The error names every invalid class.
func (h *Host) addClasses(classes []actor.Class) error {
	var errs []error
	for _, given := range classes {
		c := hosting.ClassOf(given)
		if err := c.Err(); err != nil {
			errs = append(errs, err)
			continue
		}
		h.warnOfUncallable(c)
		if c.Options().Family != nil && h.family == nil {
			h.family = newClass(c, h.policy(c.Options()))
			continue
		}
		if h.classes[c.Name()] != nil {
			errs = append(errs,
				fmt.Errorf("class %s is given twice: each class needs a unique name",
					c.Name()))
			continue
		}
		h.classes[c.Name()] = newClass(c, h.policy(c.Options()))
		h.classes[c.Name()].reserved = h.reserved(c.Name())
		if t := c.Options().Traits; t != nil && t.Serves != nil {
			h.wide = h.classes[c.Name()]
		}
	}
	return errors.Join(errs...)
}

// warnOfUncallable names the methods whose context is misplaced. An error would stop the programs
// that use such a method as a helper.
func (h *Host) warnOfUncallable(c hosting.Class) {
	t := c.Options().Traits
	if t == nil {
		return
	}
	for _, name := range t.Uncallable {
		h.log.Warn("a method cannot be called, because its context is not the first parameter",
			"class", c.Name(), "method", name,
			"advice", "move the context to the front, or unexport the method if it is a helper")
	}
}

func (h *Host) policy(o hosting.ClassOptions) tenure.Policy {
	idle := h.opts.IdleTimeout
	if o.IdleTimeout > 0 {
		idle = o.IdleTimeout
	}
	p := tenure.Policy{Mailbox: h.opts.MailboxLimit, MailboxBytes: h.opts.MailboxBytes,
		HeldBytes: h.opts.HeldBytes, CacheBytes: h.opts.CacheBytes,
		IdleTicks: h.ticks(idle), MaxAge: h.ticks(h.opts.MailboxAge), Window: h.opts.MailboxRate,
		StorageLimit: o.StorageLimit, AllowStaleReplies: o.AllowStaleReplies,
		Interleaved: o.Interleaved, Reentrant: o.Reentrant, Gated: o.Family != nil}
	if o.MailboxLimit > 0 {
		p.Mailbox = o.MailboxLimit
	}
	return p
}

func (h *Host) ticks(d time.Duration) uint64 { return uint64((d + h.opts.Tick - 1) / h.opts.Tick) }
