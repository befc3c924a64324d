package js

import (
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/program"
)

func TestEachFunctionIsAllowedOrDeniedToLoadedCode(t *testing.T) {
	all := (&isolate{version: &version{Program: new(program.Program)}}).funcs()
	rules, denied := guestRules(), listDenied()
	for name := range all {
		_, isAllowed := rules[name]
		switch isDenied := denied[name] != ""; {
		case isAllowed && isDenied:
			t.Errorf("%s is both allowed and denied", name)
		case !isAllowed && !isDenied && !slices.Contains(sandboxFuncNames(), name):
			t.Errorf("may loaded code call %s with any arguments? Add it to guestRules or to "+
				"deniedFuncs", name)
		}
	}
	for _, name := range append(GuestFuncs(), DeniedFuncs()...) {
		if all[name] == nil {
			t.Errorf("grants_funcs.go lists %s, which does not exist", name)
		}
	}
}

// Only a broken child can send such a text, so no test in JavaScript can.
func TestLoadedCodeCannotNameReservedKeys(t *testing.T) {
	step := &step{in: &instance{iso: &isolate{vm: new(engine.VM)}}}
	for _, key := range []string{"ÿ", program.OldIDKey} {
		for name, args := range map[string]engine.Args{
			"get":       {1.0, key},
			"getMany":   {1.0, []any{"a", key}},
			"delete":    {1.0, []any{key}},
			"put":       {1.0, false, []any{key, 1.0}},
			"openFacet": {1.0, key},
			"list":      {1.0, "", nil, key},
		} {
			hasRun := false
			_, err := guestRules()[name].check(&guestCall{step: step, name: name, args: args,
				inner: func(engine.Args) (any, error) {
					hasRun = true
					return nil, nil
				}})
			if want := key == "ÿ"; hasRun != want || (err == nil) != want {
				t.Errorf("%s of %q: ran %t, with %v", name, key, hasRun, err)
			}
		}
	}
}

func TestASourceMapOfLoadedCodeMayBeDamaged(t *testing.T) {
	s := newStacks([]byte(`{"version":3,"sources":["a.js"],"mappings":"AEAA,CAAC"}`))
	if got := s.place("worker.js:1:1"); got != "worker.js:1:1" {
		t.Errorf("got %s for a position in a source that the map lacks", got)
	}
}

func TestLoadedCodeCannotChooseItsTrace(t *testing.T) {
	vm := new(engine.VM) // its label is the one that a child has reported
	s := &step{in: &instance{iso: &isolate{vm: vm, gate: &gate{label: "of the step"}}}}
	if got := s.findLabel(); got != "of the step" {
		t.Errorf("got the label %q", got)
	}
}
