// Package shard defines the commands in a shard's log and the layout of its state. The [Fence]
// decides which commands take effect, and the [History] records the ones that did. An owner reads
// and writes through a [Lease], its handle on the shard. The package is pure, so all replicas reach
// the same verdicts from the same log.
//
// # The fence
//
// An owner can be replaced without knowing it, and its late writes must not overwrite its
// successor's. Every write therefore carries a fencing token, which [Fence.Step] checks in log
// order. There are three commands:
//
//   - An acquire, proposed by a new leader, is accepted if it names the current token, entered the
//     log in the term it was proposed in, and carries at least the fence's epoch. Its log index
//     becomes the new token.
//   - A batch of writes is accepted if it carries the current token and the next sequence number.
//     Raft may drop one proposal and commit the next, so the sequence number is needed to ensure
//     that the owner's batches take effect without gaps.
//   - A release ends the token in preparation for a handover.
//
// A token is thus valid only from its acquire until the next one, and different owners' writes
// never interleave. A new owner runs events only after its acquire is applied, so it sees all
// earlier writes.
//
// For example, suppose that node A owns a counter whose value is 7, and is cut off from B and C. A
// increments the counter but cannot reach a majority, so its caller gets "may have run". B is
// elected, acquires a new token, and increments 7 to 8. If A's batch now reaches the log, it is
// rejected with [StaleToken]. Nor can A keep serving 7, because its timed lease
// ([github.com/ringfence/ringfence/store/replica/group]) expired before B could be elected.
//
// A batch that is rejected, dropped, or not applied within 30 seconds ends its token and is never
// proposed again. The output gate ([github.com/ringfence/ringfence/actor/host/tenure]) answers "may
// have run", and the leader acquires a new token.
//
// Not for applications.
package shard
