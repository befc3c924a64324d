// Package node runs one node of a cluster within a program. Most programs need only package cmd,
// whose command "node" does the same.
//
// [With] runs a node for as long as a function runs, and gives it a client. actor/README.md shows a
// whole server.
//
//	cfg := node.Config{Data: "data", Join: []string{"10.0.0.6:7421"}}
//	err := node.With(ctx, cfg, classes, func(ctx context.Context, c *client.Client) error {
//		…
//	})
//
// For more control, [New] opens the data directory and the ports, [Node.Run] serves until its
// context ends, and then hands the node's shards over. [Node.Client] calls the node's own objects
// without a socket.
//
// The fields of [Config] are the flags of the command; its zero value, with a directory, is a
// cluster of one.
//
// # Design: one call
//
// Objects are hashed to a fixed number of shards. Each shard is a Raft group whose leader, the
// owner, runs its objects. When an owner dies, the group elects another without consulting gossip
// or the ring. An object itself costs only its data and its memory.
//
//  1. Gossip. Nodes find each other through seed peers ([Config].Join):
//     [github.com/ringfence/ringfence/ring/gossip.Gossip.View].
//  2. The consistent-hash ring places shards on nodes, and an object's ID selects its shard:
//     [github.com/ringfence/ringfence/ring.Ring.ShardOf].
//  3. Routing takes the call to the shard's owner: [github.com/ringfence/ringfence/transport].
//  4. The mailbox queues the call until the object is free:
//     [github.com/ringfence/ringfence/actor/host/tenure.Tenure.Deliver].
//  5. The fence accepts the method's writes from the current owner only, once a majority has them
//     on disk: [github.com/ringfence/ringfence/store/shard.Fence.Step].
//  6. The output gate then releases the reply: [github.com/ringfence/ringfence/actor/host/tenure].
//
// Each package's comment explains its step. A write costs one round trip to the owner, one from
// there to a majority, and one shared fsync. A read needs only the round trip to the owner, thanks
// to the default clock lease ([github.com/ringfence/ringfence/store/replica/group]).
//
// # Guarantees
//
// Owners' writes never interleave, an acknowledged write is never lost, and no read is older than
// an acknowledged write. None of this depends on gossip, the ring or the system shard, whose
// mistakes cost only messages and time. A class can waive the second guarantee with
// actor.Unconfirmed, and the third with actor.AllowStaleReplies.
//
// The guarantees assume that at most a minority of a shard's replicas is lost, and that a
// successful fsync survives a power loss. Clocks may be wrong, but reads under the clock lease need
// their rates to differ by less than 1%. Members are trusted, though cheap checks keep one member's
// bug from destroying a majority's data.
//
// An event that touches no storage and sends nothing may finish on a replaced owner, but its reply
// is discarded. Effects outside the cluster, for example HTTP requests, are not fenced, and repeat
// if the event is retried.
package node
