// Package tenure implements the mailbox and the output gate: it decides which event runs next on a
// shard's objects, and when a reply may be sent. A tenure is the time that an owner holds a shard
// under one token.
//
// The package is a pure state machine. Its driver, package actor/host, carries out the actions it
// returns; package node/internal/sim does the same in virtual time.
//
// # The mailbox
//
// [Tenure.Deliver] queues an event, such as a call, in its object's mailbox. Only one event runs on
// an object at a time; otherwise two increments could read the same value. Each mailbox is bounded
// by a [Policy], so an overloaded object refuses calls instead of exhausting the node's memory.
//
// An event does not wait for its predecessor's writes to reach the disk, but reads them from an
// in-memory overlay. If a write is rejected, the activation (the object in memory) is discarded,
// because it is ahead of the stored state.
//
// # The output gate
//
// The gate holds a reply until everything the object has written so far is applied, meaning that it
// is durable on a majority of replicas and was accepted by
// [github.com/ringfence/ringfence/store/shard.Fence.Step]. This includes earlier events' writes;
// otherwise even a read-only call could reveal a value that is later lost.
//
// The gate also requires proof that this node still owned the shard after the event started, or a
// partitioned owner would serve stale reads. The lease
// ([github.com/ringfence/ringfence/store/replica/group]) supplies that proof. If ownership ends
// first, held replies fail as "may have run". [Tenure] lists the exact conditions.
//
// Not for applications.
package tenure
