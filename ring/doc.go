// Package ring places shards on nodes using consistent hashing. It performs no I/O, starts no
// goroutines, reads no clocks and never depends on map order, so every node computes the same ring
// from the same inputs.
//
// Nodes first find each other through seed peers and gossip
// ([github.com/ringfence/ringfence/ring/gossip.Gossip.View]). They then share a [Ring]: an
// immutable table, numbered by its epoch, listing each shard's replicas and preferred owner. A call
// starts with [Ring.ShardOf], which hashes the object's ID to a shard, and is then routed by
// [github.com/ringfence/ringfence/transport]. See [github.com/ringfence/ringfence/node] for the
// whole path.
//
// The ring only states a preference; the fence
// ([github.com/ringfence/ringfence/store/shard.Fence.Step]) decides who may write.
//
// # Changing the ring
//
// The [Planner] derives the next safe ring, advancing each shard's Raft group by one step at a
// time. A new replica joins as a learner, becomes a voter once it has caught up (is "filled"), and
// only then can become the preferred owner. The replica it replaces is retired.
//
// Rings are recorded by a Raft group called the system shard. The [Sequencer] runs on that group's
// leader and commits each ring under the system shard's fence, so no two rings share an epoch.
//
// Groups treat a ring as a target to work towards. A leader promotes only replicas that have caught
// up, and always keeps a responsive majority. The fence rejects changes made for an older ring.
//
// # Placement
//
// Consistent hashing ranks the candidate nodes for each shard, and this ranking alone determines
// the first ring ([Place]). With few shards per node the result is uneven, so [PlaceFor] levels the
// current ring:
//
//  1. Each shard keeps its existing replicas as far as zones allow. Missing replicas go to the
//     emptiest nodes.
//  2. Replicas move from the fullest nodes to the emptiest, until the counts differ by at most one
//     or zones forbid further moves. The hash ring breaks ties.
//  3. Ownership is leveled the same way, choosing among each shard's replicas.
//
// Adding a node therefore copies only that node's share, and a level ring stays unchanged.
// Placement ignores liveness; otherwise every failover would copy data. It does count learners, so
// a new sequencer continues its predecessor's moves.
//
// [Zones] apply once every staying member (one that is neither leaving nor lost) has a zone, and
// never to the first ring. Each replica, including the system shard's voters, then goes to a zone
// holding the fewest replicas from its group, and a promotion preferably retires a voter in the
// same zone. A settled cluster spanning three zones thus survives losing any one of them.
//
// Not for applications.
package ring
