// Package group is the protocol of one replica: Raft, the fence, and, while the replica leads, the
// token, the lease and the changes of voters. See [Group]. The package is pure: package
// store/replica drives a node's groups, and package node/internal/sim drives them in virtual time.
//
// # The lease
//
// The fence ([github.com/ringfence/ringfence/store/shard]) stops a former owner's writes, but reads
// bypass the log. Without a lease, a partitioned owner would serve values that its successor has
// overwritten. The output gate ([github.com/ringfence/ringfence/actor/host/tenure]) therefore needs
// proof of ownership for each reply.
//
// With --lease=clock, every heartbeat asks the followers to promise, for 400 ms by their own boot
// clocks, to help elect nobody else. The lease lasts 372 ms from the sending of the newest request
// that a majority has answered: the promise, less both clocks' drift and a margin. While voters
// change, it needs majorities of both the old and the new. Breaking any of these rules allows two
// owners at once:
//
//  1. Only a follower promises, to its leader, in exactly its term. A replica in another term may
//     already have helped a rival.
//  2. While a promise lasts, the replica neither campaigns nor votes in a later term. Vote requests
//     wait until the promise ends.
//  3. A process starts with a quiet time as long as a promise, because its predecessor's promises
//     are not stored.
//  4. A leader handing over first gives up its lease and stops asking. Its call to campaign names
//     the leader, the term and the last request, and lifts the promises up to that request. Nothing
//     else lifts one, not even Raft's transfer flag.
//  5. Losing leadership ends the lease before any vote is cast. A lease never revives: a new token
//     is a new lease.
//  6. A new configuration may shorten the lease at once.
//
// Raft's own lease (ReadOnlyLeaseBased) is off, because a restarted follower forgets it and a
// transfer ignores it.
//
// With --lease=quorum, no clock is trusted. Events start if a majority was heard within an election
// timeout, which proves nothing, so every reply waits until a majority has confirmed the leader, in
// a round that began after the event.
//
// # Timing
//
// Raft ticks every 50 ms, heartbeats leave every 100 ms, and elections begin after 400 to 800 ms of
// silence. With --timing slow, all nodes take five times as long. An election needs two fsyncs, so
// after two leaderless terms each further one gets twice the time.
//
// Not for applications.
package group
