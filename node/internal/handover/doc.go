// Package handover gives shards to other nodes: those that the ring prefers elsewhere, and all of
// them when the node stops.
//
// Package move decides when a shard is paused, handed over or kept; this package carries that out.
//
// Not for applications.
package handover
