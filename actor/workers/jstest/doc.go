// Package jstest runs JavaScript on package actortest, for the tests of the runtime. A module is
// given as text, without a bundler. Each class that it exports is bound in env under its own name.
//
//	got := jstest.Eval(t, `return new URL("a", "http://b/").href`) // JSON
//
//	w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
//		export class Counter extends DurableObject { … }`)
//	got := w.Call("Counter/a", "add", 2) // JSON
//
// Within synctest.Test, timers and Date have virtual time.
//
// Not for applications.
package jstest
