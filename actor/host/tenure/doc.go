// Package tenure decides which event runs next on a shard's objects, and when a reply may leave:
// see [Tenure].
//
// The package is pure: it has no clock, lock or I/O. Package actor/host carries out its actions,
// and package node/sim does the same in virtual time.
//
// Not for applications.
package tenure
