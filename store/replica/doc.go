// Package replica replicates shards. Each shard has one Raft group, whose log carries the shard's
// fence, and each node has one [Driver], which runs all of its groups.
//
//   - [group.Group] is the protocol of one replica: Raft, the fence and, while the replica leads,
//     its token, batches and lease. It has no goroutine, lock or clock, so package
//     node/internal/sim can drive it in virtual time.
//   - [Driver] has two workers. One steps all groups of the node. The other writes to disk, with
//     one batch and one fsync for all groups. One connection to each other node carries the
//     messages of all groups.
//   - [LogStore] and [StateStore] keep a group's log and state in the node's Pebble database.
//
// Raft is go.etcd.io/raft. Its own leases and its forwarding of proposals are off, because both
// would break what the fence guarantees.
//
// Not for applications.
package replica
