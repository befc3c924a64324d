// Package ring places shards on nodes with a consistent-hash ring. Nothing here does I/O, starts a
// goroutine, reads a clock or depends on map order, so all nodes compute the same ring from the
// same inputs.
//
// Nodes first find each other through seed peers and gossip
// ([github.com/ringfence/ringfence/ring/gossip.Gossip.View]). Their [Ring] is an immutable table,
// numbered by its epoch, that lists each shard's replicas and preferred owner. A call
// ([github.com/ringfence/ringfence/node] has the overview) begins with [Ring.ShardOf], which hashes
// the object's ID to a shard, and continues with routing: see
// [github.com/ringfence/ringfence/transport].
//
// The ring only states a preference; the fence
// ([github.com/ringfence/ringfence/store/shard.Fence.Step]) decides who may write.
//
// # Changing the ring
//
// The [Planner] derives the next safe ring, one step per group: a replica joins as a learner,
// becomes a voter once it has caught up, and only then becomes preferred; an old one retires. The
// system shard is the Raft group that records the rings. The [Sequencer] runs on its leader and
// commits rings under its fence, so each epoch has one ring.
//
// Groups treat a ring as a target. A leader promotes only replicas that have caught up, and always
// keeps a responding majority. The fence rejects changes from an older ring.
//
// # Placement
//
// Consistent hashing gives each shard an order of candidate nodes, which alone determines the first
// ring ([Place]). With few shards per node the result is uneven, so [PlaceFor] levels the current
// ring:
//
//  1. Each shard keeps the replicas that its zones allow. Missing ones go to the emptiest nodes.
//  2. Replicas move from the fullest nodes to the emptiest, until the counts differ by at most one
//     or zones forbid it. The hash ring breaks ties.
//  3. Owners are leveled likewise, among each shard's replicas.
//
// A join therefore copies only the new node's share, and a level ring stays unchanged. Placement
// ignores liveness, or every failover would copy data. It counts learners, so a new sequencer
// continues its predecessor's moves.
//
// [Zones] apply once every staying member has one, and never to the first ring. Each replica,
// including the system shard's voters, then goes to a zone holding the fewest of its group, and a
// promotion first retires a voter in the same zone. A settled cluster in three zones thus survives
// the loss of any one.
//
// Not for applications.
package ring
