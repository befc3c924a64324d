package js

import (
	"errors"
	"io"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/crypto"
	"github.com/ringfence/ringfence/actor/workers/js/internal/join"
	"github.com/ringfence/ringfence/actor/workers/js/internal/nodeapi"
	"github.com/ringfence/ringfence/actor/workers/js/internal/sandbox"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
)

// This file has what runs in a child of the sandbox.

const sandboxName = "ringfence-sandbox"

func init() { sandbox.Main(sandboxName, serveSandbox) }

// sandboxTools are what engine.VM.Run calls.
var sandboxTools = map[string]engine.Func{"join": join.Func}

func serveSandbox(link io.ReadWriter) error {
	// The first use of esbuild is slow, and most children have time now.
	_, _, _ = join.Join("main.js", []join.Module{{Name: "main.js", Kind: "js"}})

	vm := new(engine.VM)
	err := vm.Serve(link, engine.Guest{
		Config: engine.Config{Funcs: sandboxFuncs(vm), PlainFuncs: value.PlainFuncs,
			BorrowFuncs: nodeapi.Funcs, Module: findModule, Failure: failureOf},
		Main:  runtimeModule("main.js"),
		Tools: sandboxTools,
		Posted: []string{"done", "uncaught", "notice", "noteSecret", "clearTimer", "weakenTimer",
			"endWork", "linger", "watchRequest", "notePath"},
		Flushed: []string{"log"},
	})
	if errors.Is(err, engine.ErrMemory) {
		return errors.New("out of memory") // package process looks for these words
	}
	return err
}

// sandboxFuncs returns the functions that run in the child. The node does not offer them, so their
// parsers and their time are confined too.
func sandboxFuncs(vm *engine.VM) map[string]engine.Func {
	all := ownFuncs(func() *engine.VM { return vm })
	delete(all, "readLocale") // see guestCall.readLocale
	for name, f := range crypto.RandomFuncs {
		all[name] = func(a engine.Args) (any, error) {
			switch {
			case vm.Orphaned():
				return nil, errOrphaned
			case vm.Owner() == engine.Owner{}:
				return nil, errGlobalScope
			}
			return f(a)
		}
	}
	return all
}
