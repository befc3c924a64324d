// Package group implements the protocol run by one replica of a shard. A [Group] wraps Raft and the
// fence and, while the replica leads, manages the token, the lease and changes to the voters.
//
// The package is a pure state machine. Package store/replica drives a node's groups, and package
// node/internal/sim drives them in virtual time.
//
// # The lease
//
// The fence ([github.com/ringfence/ringfence/store/shard]) stops a former owner's writes, but reads
// bypass the log. Without a lease, a partitioned owner would serve values that its successor has
// overwritten. The output gate ([github.com/ringfence/ringfence/actor/host/tenure]) therefore
// requires proof of ownership for each reply.
//
// With --lease=clock, every heartbeat asks the followers to promise that they will not help elect
// anyone else for 400 ms, measured by their own boot clocks. The lease lasts 372 ms, which is the
// promise minus both clocks' drift and a safety margin. It is counted from when the leader sent the
// newest request that a majority has answered. While the voters are changing, it needs a majority
// of both the old and the new voters.
//
// Breaking any of the following rules would allow two owners at once:
//
//  1. Only a follower makes promises, only to its leader, and only in the leader's exact term. A
//     replica in another term may already have helped a rival.
//  2. While a promise lasts, the replica neither campaigns nor votes in a later term. Vote requests
//     wait until the promise expires.
//  3. A process starts with a quiet period as long as a promise, because the previous process's
//     promises are not stored.
//  4. Before handing over, a leader gives up its lease and stops requesting promises. Its call to
//     campaign carries a waiver, which names the leader, the term and the last request, and cancels
//     the promises up to that request. Nothing else cancels a promise, not even Raft's transfer
//     flag.
//  5. Losing leadership ends the lease before the replica casts any vote. An ended lease is never
//     revived: a new token means a new lease.
//  6. A new configuration may shorten the lease immediately.
//
// Raft's own lease (ReadOnlyLeaseBased) is disabled, because a restarted follower forgets it and a
// leadership transfer ignores it.
//
// With --lease=quorum, no clock is trusted. Events may start if a majority was heard from within an
// election timeout. That proves nothing, so every reply waits for a confirming round, begun after
// its event started, in which a majority acknowledges the leader.
//
// # Timing
//
// Raft ticks every 50 ms, heartbeats are sent every 100 ms, and elections start after 400 to 800 ms
// of silence. With --timing slow, these times are five times as long on all nodes. An election
// needs two fsyncs, so after two leaderless terms the timeout doubles with each further term.
//
// Not for applications.
package group
