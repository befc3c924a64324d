package js

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/grant"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
)

// gate stands between Go and the isolate of loaded code. Each step passes beginStep on its way in,
// and each call of a host function passes its rule on its way out. So the rest of this package sees
// only what runtime/*.js could have sent.
//
// The isolate's lock guards its fields.
type gate struct {
	*grants
	iso          *isolate
	fetchService engine.Func // without its rule

	label   traceLabel // of the step's callback
	retried any        // the number of the socket that the step must retry, or nil

	lastSending  int
	transactions int // calls of transactionSync in progress

	held       atomic.Int64 // see take
	untilCount int          // see countSometimes
}

// guest is what the gate knows of one instance. Only steps use it, unless a field says otherwise.
type guest struct {
	gate    *gate
	isOwn   bool     // the loaded code itself has started the instance, through ctx.exports
	visitor string   // the address in its last request
	origins []string // see grants_errors.go
	// sendings has the number of targets in each open sending, or 0 once a value has named it.
	sendings map[int]int

	allowance *allowance
	reads     map[int]bool // see expectMessage

	operations map[int]heldOperation // guarded by instance.mu
	busy       map[direction]bool    // likewise
}

// awaited says which result a wait expects.
type awaited struct {
	in      *instance
	handler string
}

// restrict puts a gate before the functions of an isolate, if its version has grants.
func (iso *isolate) restrict(cfg *engine.Config) {
	if iso.version.grants == nil {
		return
	}
	g := &gate{grants: iso.version.grants, iso: iso}
	iso.gate = g
	g.fetchService = cfg.Funcs["fetchService"]

	rules := guestRules()
	for name, f := range cfg.Funcs {
		if r, ok := rules[name]; ok {
			cfg.Funcs[name] = g.guard(name, r, f)
		} else if !slices.Contains(sandboxFuncNames(), name) {
			cfg.Funcs[name] = deny(name)
		}
	}
}

// guestCall is one call of a host function by loaded code.
type guestCall struct {
	*gate
	step  *step  // nil while the version loads
	guest *guest // likewise
	name  string
	args  engine.Args // a rule may replace them

	rule   rule
	inner  engine.Func
	weight int       // what the values in args will take beyond their bytes
	socket direction // that an operation occupies; may be zero
	hasRun bool
}

func (g *gate) guard(name string, r rule, inner engine.Func) engine.Func {
	return func(a engine.Args) (any, error) {
		s := g.iso.step
		if err := g.countSometimes(measureTree([]any(a))); err != nil {
			panic(err) // the engine recovers it, and breaks
		}
		if s == nil && !r.worksOutsideSteps {
			return nil, errGlobalScope
		}

		c := &guestCall{gate: g, step: s, name: name, args: slices.Clone(a), rule: r, inner: inner}
		if s != nil {
			c.guest = s.in.guest
		}
		result, err := r.check(c)
		if err != nil && s != nil {
			c.guest.noteFailure(failureOf(err))
		}
		if err != nil && r.isOperation && !c.hasRun {
			c.withdraw(a)
			refuse := func(*step, engine.Args) (any, error) { return nil, err }
			return rejectIfUnanswered(refuse)(s, a)
		}
		return result, err
	}
}

// run calls the function with the arguments that the rule has left.
func (c *guestCall) run() (any, error) {
	if !c.rule.isOperation {
		return c.inner(c.args)
	}
	if err := c.beginOperation(); err != nil {
		return nil, err
	}
	c.hasRun = true
	result, err := c.inner(c.args)
	if err != nil {
		c.cancelOperation()
	}
	return result, err
}

// invalid returns the error for a call that the runtime's JavaScript never makes.
func (c *guestCall) invalid() error {
	return engine.Throw("TypeError", "cannot call %s: its arguments are not valid", c.name)
}

// beginStep comes before each step, and seals the addresses in its arguments. An error breaks the
// isolate. g may be nil.
func (g *gate) beginStep(t *queuedStep) error {
	if g == nil {
		return nil
	}
	in, c := t.in, &t.callback
	if in.guest == nil {
		g.admit(in)
	}

	args, handler := engine.Args(c.args), ""
	if c.export == "event" {
		handler = args.Text(2)
	} else if c.export == "settle" {
		in.guest.noteSettlement(args)
	}
	g.label, g.retried = c.trace, nil
	switch handler {
	case "request", "fetch":
		in.guest.visitor = grant.Visitor(args.Text(5))
	case "socketRetry":
		g.retried = args.Any(3)
	}
	if t.wait != nil {
		t.wait.awaited = &awaited{in, handler}
	}
	in.guest.renewAllowance(t, handler)

	c.args = g.sealAll(c.args)
	return g.countSometimes(0)
}

// endStep fails the wait for a handler that has not answered, although the runtime's own answers
// at once. Go waits for those without a deadline, so the instance would live forever. g may be nil.
func (g *gate) endStep(t *queuedStep) {
	if g == nil || t.wait == nil || t.wait.settled() {
		return
	}
	switch t.wait.awaited.handler {
	case "abandon", "awaitsProgram", "disconnect", "pump", "socketGone", "socketUnwanted",
		"socketUpgraded":
		const text = "the loaded Worker has not answered"
		_, _ = g.iso.done(engine.Args{float64(t.wait.number), false,
			value.EncodeError("Error", text), "Error", text}) // it never fails
	}
}

func (g *gate) admit(in *instance) {
	in.guest = &guest{gate: g}
	switch u, o := in.findServiceUse(), in.object; {
	case u != nil && u.caller.iso == g.iso:
		in.guest.allowance, in.guest.isOwn = u.caller.guest.allowance, true
	case o != nil && o.facet != nil && o.facet.table.parent.iso == g.iso:
		in.guest.allowance = o.facet.table.parent.guest.allowance
	default:
		in.guest.allowance = &allowance{owner: in, usage: new(loadedUsage)}
	}

	context.AfterFunc(in.life, func() {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.guest.abandonOperationsLocked()
	})
}

// sealAll returns the arguments of a callback, or the result of a function, with sealed addresses.
// Only a payload has any, and it is either in the list itself, or in the result of a call.
func (g *gate) sealAll(list []any) []any {
	sealed := slices.Clone(list)
	for i, v := range sealed {
		inner, _ := v.([]any)
		switch {
		case isPayload(v):
			sealed[i] = g.sealPayload(inner)
		case len(inner) == 2 && isPayload(inner[1]):
			sealed[i] = []any{inner[0], g.sealPayload(inner[1].([]any))}
		}
	}
	return sealed
}

func (g *gate) sealPayload(tree []any) []any {
	tree = slices.Clone(tree)
	encoded, err := g.seal.SealValue(engine.Args(tree).Bytes(1))
	if err != nil {
		encoded = []byte{0xc1} // no msgpack, so the code gets an error when it unpacks the value
	}
	tree[1] = encoded
	return tree
}
