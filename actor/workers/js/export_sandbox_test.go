package js

import (
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/process"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// MaxReady is how many children wait for code.
const MaxReady = maxReady

// CountReady returns how many children are ready, and whether no more are on their way.
func (rt *Runtime) CountReady() (n int, isSettled bool) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return len(rt.sandboxes.ready), !rt.sandboxes.isFilling
}

// ListReady returns the children that are ready.
func (rt *Runtime) ListReady() []*process.Child {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return slices.Clone(rt.sandboxes.ready)
}

// OpenSandbox returns a VM in the sandbox that has no code yet, and the functions of the node that
// it may call.
func (rt *Runtime) OpenSandbox(t *testing.T) (*engine.VM, map[string]engine.Func) {
	iso := newIsolate(rt, &version{Program: new(program.Program)}, group{})
	cfg := engine.Config{Memory: DefaultMemory, Funcs: iso.funcs(), Module: findModule,
		Failure: failureOf}
	iso.useSandbox(&cfg)
	vm, err := engine.New(cfg, runtimeModule("main.js"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(vm.Close)
	return vm, cfg.Funcs
}
