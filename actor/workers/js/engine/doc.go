// Package engine runs JavaScript: in QuickJS, which it binds, or in a child process, on V8 or on
// QuickJS in the sandbox. All share the limits, the owners of steps and the values of Go. All use
// of unsafe for JavaScript is here.
//
// Only these cross between Go and JavaScript, and each is copied: nil (null; undefined towards Go),
// bool, float64 (int and int64 towards JavaScript), string, []byte (an ArrayBuffer; any typed array
// towards Go) and []any. Plain data has more types: see [Config].
// Half of a surrogate pair crosses as WTF-8.
//
// A [VM] on QuickJS has its own allocator. At a limit the engine is not told that memory has run
// out, because few of its paths survive that. The binding panics, recovers outside of the engine,
// and never enters it again. Close then unmaps all its memory at once, or kills the child. Only the
// matcher of regular expressions is refused memory: see patch_matcher.go.
//
// The files patch_*.go make QuickJS behave like V8. Answer a new difference with --engine v8, not
// with a patch. They and the code that converts values, such as shapes.go, depend on the engine's
// private structures, so check them after each update of it.
//
// Not for applications.
package engine
