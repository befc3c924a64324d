// Package value converts between msgpack, JSON, and the trees that runtime/values.js makes of
// JavaScript values. actor/workers/js/README.md has the format, which is stored and so must never
// change.
//
// A tree is nil, a bool, a float64, a string, or a node: a []any whose first element is its kind.
// Plain data may be an engine.Object or engine.Array instead. A whole tree may also be its msgpack,
// as a []byte.
package value
