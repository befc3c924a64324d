package js

import (
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// Confinement has the fields of a loaded Worker's code that concern its grants.
type Confinement struct {
	NoNetwork bool
	Gateway   string // an export of the owner, which is the globalOutbound
}

// Confine gives p the grants of code that owner has loaded. It also lets p import the runtime's
// modules, and so call host functions as a broken child could. Call it before p's first use.
func (rt *Runtime) Confine(p, owner *program.Program, c Confinement) {
	out := outbound{none: c.NoNetwork}
	if c.Gateway != "" {
		out.service = "\tl" + owner.Worker + "\n\n" + c.Gateway
	}
	g, err := newGrants(owner, nil, out)
	if err != nil {
		panic(err)
	}

	rt.mu.Lock()
	defer rt.mu.Unlock()
	v := rt.version(p)
	v.grants, v.module = g, &engine.Module{Name: runtimePrefix + "guest.js", Source: p.Code}
}

// GuestBytes returns the charge for the operations of all loaded code.
func (rt *Runtime) GuestBytes() int64 { return rt.guestBytes.Load() }

// GuestFuncs returns the names of the functions that loaded code may call in the node.
func GuestFuncs() []string { return slices.Sorted(maps.Keys(guestRules())) }

// DeniedFuncs returns the names of the others.
func DeniedFuncs() []string { return slices.Sorted(maps.Keys(listDenied())) }

// SandboxFuncs returns the names of the functions that run in the child.
func SandboxFuncs() []string { return sandboxFuncNames() }
