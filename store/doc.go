// Package store keeps the state of a node's shards and their Raft logs on disk. Its [Engine] is the
// node's one Pebble database, with the files beside it.
//
// Package store/shard defines what the state and the logs mean. Package store/replica replicates
// them.
//
// Not for applications.
package store
