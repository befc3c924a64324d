package js

import (
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/charset"
	"github.com/ringfence/ringfence/actor/workers/js/internal/compress"
	"github.com/ringfence/ringfence/actor/workers/js/internal/crypto"
	"github.com/ringfence/ringfence/actor/workers/js/internal/intl"
	"github.com/ringfence/ringfence/actor/workers/js/internal/rewrite"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
	"github.com/ringfence/ringfence/actor/workers/js/internal/webapi"
)

// pureFuncs are the functions for JavaScript that need no isolate.
var pureFuncs = []map[string]engine.Func{
	{"now": func(engine.Args) (any, error) { return time.Now().UnixMilli(), nil }},
	webapi.Funcs,
	intl.Funcs,
	crypto.Funcs,
	pureSocketFuncs,
	value.Funcs,
}

// ownFuncs returns pureFuncs and the functions that need only the VM. All run where the VM does.
func ownFuncs(findVM func() *engine.VM) map[string]engine.Func {
	check := func() error { return findVM().Check() }
	all := map[string]engine.Func{}
	for _, funcs := range pureFuncs {
		maps.Copy(all, funcs)
	}
	maps.Copy(all, compress.Funcs(findVM))
	maps.Copy(all, crypto.CostlyFuncs(findVM))
	maps.Copy(all, charset.Funcs(check))
	maps.Copy(all, rewrite.Funcs(check))
	all["pbkdf2"] = crypto.InterruptiblePBKDF2(check)
	return all
}

// stepFunc is a function for JavaScript that works only within a step, and so not while the version
// loads. It runs under the isolate's lock, and must not wait for the network. One that has an
// effect outside of the isolate belongs in sendingFuncs, and needs step.leave or awaitLease.
type stepFunc func(*step, engine.Args) (any, error)

// stepFuncs returns the lists of those.
func stepFuncs() []map[string]stepFunc {
	return []map[string]stepFunc{
		timerFuncs,
		workFuncs,
		continuationFuncs,
		sectionFuncs,
		storageFuncs,
		bookmarkFuncs,
		callFuncs(),
		facetFuncs(),
		sessionFuncs(),
		fetchFuncs(),
		localFuncs(),
		inletFuncs,
		pipeFuncs,
		workerFuncs,
		triggerFuncs,
		workflowFuncs,
		randomFuncs(),
		socketFuncs,
		hibernationFuncs,
		workerSocketFuncs,
		clientSocketFuncs,
		tcpFuncs,
		cacheFuncs(),
	}
}

var errGlobalScope = engine.Throw("Error", "Disallowed operation called within global scope. "+
	"Asynchronous I/O (ex: fetch() or connect()), setting a timeout, and generating random values "+
	"are not allowed within global scope. To fix this error, perform this operation within a "+
	"handler.")

// funcs returns the functions that JavaScript calls. runtime/border.d.ts has their signatures.
func (iso *isolate) funcs() map[string]engine.Func {
	all := map[string]engine.Func{"done": iso.done, "log": iso.log, "uncaught": iso.uncaught,
		"mapStack": func(a engine.Args) (any, error) { return iso.version.stacks.mapped(a.Text(0)), nil }}
	all["notice"] = iso.notice
	all["noteSecret"] = iso.noteSecret
	maps.Copy(all, iso.version.idFuncs())
	all["listModules"] = listModules
	all["readBundle"] = iso.version.readBundle
	all["preparesStacks"] = iso.version.preparesStacks
	all["disposeStub"] = disposeStub
	all["addressService"] = iso.version.addressService
	all["nameVersion"] = iso.version.nameVersion
	all["listClasses"] = iso.version.listClasses
	all["describeHyperdrive"] = iso.describeHyperdrive
	all["listFlags"] = iso.version.listFlags
	maps.Copy(all, ownFuncs(func() *engine.VM { return iso.vm }))
	for _, funcs := range stepFuncs() {
		for name, f := range funcs {
			if slices.Contains(sendingFuncs, name) {
				f = reportingSender(f)
			}
			all[name] = func(a engine.Args) (any, error) {
				switch s := iso.step; {
				case s == nil:
					return nil, errGlobalScope
				case s.abort != nil: // the rest of the step must have no effect
					return nil, s.abort
				case iso.vm.Orphaned():
					return nil, errOrphaned
				default:
					return f(s, a)
				}
			}
		}
	}
	return all
}
