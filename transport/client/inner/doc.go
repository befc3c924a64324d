// Package inner reaches the parts of a client that only nodes, gateways and commands use.
//
// [OptionsOf] returns the further options within a client.Options, and [Of] the further methods of
// a client.Client. Both types embed a slot from this package under an unexported name. A slot has
// only unexported fields and methods, so it adds nothing to their API, yet the compiler checks both
// sides.
//
// Not for applications.
package inner
