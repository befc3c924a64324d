// Package ring defines nodes, shards and epochs, the immutable [Ring], and the rules that place the
// replicas of shards on nodes.
//
// Nothing here does I/O, starts a goroutine, reads a clock or depends on map order, so the same
// inputs give the same ring on every node. A ring says which node is *preferred* as a shard's
// owner. The fence in the shard's own log decides which node may write (package store/shard).
//
// Not for applications.
package ring
