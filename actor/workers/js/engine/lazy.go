package engine

import (
	"fmt"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// loadModule runs a module as if the main module had imported it. The result's property all is the
// module's namespace. It runs no promise job, so the module must have no top-level await.
//
// A small module does the import, so that the engine finds an instance that it already has.
func loadModule(tls *libc.TLS, cx uintptr, _ value, _ int32, argv uintptr) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	v := vm.compile(&Module{Name: vm.mainName + "#lazy",
		Source: fmt.Appendf(nil, "import * as m from %q; export const all = m",
			vm.text(*at[value](argv)))})
	if v.Ftag == lib.EJS_TAG_EXCEPTION { // compiling has also resolved the imports
		return v
	}
	promise := lib.XJS_EvalFunction(tls, cx, v)
	if promise.Ftag == lib.EJS_TAG_EXCEPTION {
		return promise
	}
	defer vm.free(promise)
	if lib.XJS_PromiseState(tls, cx, promise) == lib.EJS_PROMISE_REJECTED {
		return lib.XJS_Throw(tls, cx, lib.XJS_PromiseResult(tls, cx, promise))
	}
	return lib.XJS_GetModuleNamespace(tls, cx, uintptr(v.Fu.Fuint641))
}
