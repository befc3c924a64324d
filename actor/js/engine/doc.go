// Package engine binds QuickJS. All use of unsafe for JavaScript is here.
//
// Only these cross between Go and JavaScript, and each is copied: nil (null; undefined towards Go),
// bool, float64 (int and int64 towards JavaScript), string, []byte (an ArrayBuffer; any typed array
// towards Go) and []any. See also [Object].
// Half of a surrogate pair crosses as WTF-8.
//
// Each [VM] has its own allocator. At a limit the engine is not told that memory has run out,
// because few of its paths survive that. The binding panics, recovers outside of the engine, and
// never enters it again. Close then unmaps all its memory at once.
//
// Not for applications.
package engine
