// Package tenure decides which event runs next on a shard's objects, and when a reply may leave:
// see [Tenure].
//
// The package is pure: it has no lock or I/O, and its driver tells it the time. Package actor/host
// carries out its actions, and package node/sim does the same in virtual time.
//
// Not for applications.
package tenure
