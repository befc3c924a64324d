// Package shard defines what the log of a shard means and how the shard's state is laid out. The
// log has commands. The [Fence] decides which of them take effect, and the [History] records those
// that did. An owner reads and writes its shard through a [Lease].
//
// The package is pure: every replica runs the same code over the same log and gets the same result.
// Package store keeps the state on disk, and package store/replica replicates the log.
//
// Not for applications.
package shard
