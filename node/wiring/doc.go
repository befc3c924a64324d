// Package wiring connects a node to the rest of Ringfence: the commands, the Workers engine and
// package nodetest. Not for applications.
//
// [ConfigOf] returns the settings of a node.Config that no application sets, and [Of] returns the
// parts of a node.Node that no application calls:
//
//	cfg := node.Config{Data: dir}
//	wiring.ConfigOf(&cfg).Workers = follower
//	n, err := node.New(cfg, classes...)
//	…
//	events := wiring.Of(n).Tail()
//
// Both types embed a slot from this package under an unexported name. A slot has only unexported
// fields and methods, so it adds nothing to their API, yet the compiler checks both sides.
package wiring
