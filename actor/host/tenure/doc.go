// Package tenure implements the mailbox and the output gate: it decides which event runs next on a
// shard's objects, and when a reply may leave. It is pure: package actor/host carries out its
// actions, and package node/internal/sim does so in virtual time.
//
// # The mailbox
//
// [Tenure.Deliver] queues an event, for example a call, in its object's mailbox. Only one event
// runs on an object at a time; otherwise two increments could read the same value. A mailbox is
// bounded by its [Policy], so an overloaded object refuses calls instead of exhausting the node's
// memory.
//
// The next event does not wait for the disk: it reads pending writes from an overlay. If a write is
// rejected, the activation (the object in memory) is discarded, because it is ahead of the stored
// state.
//
// # The output gate
//
// The gate holds a reply until the object's writes so far are applied, meaning that they are on a
// majority's disks and have passed [github.com/ringfence/ringfence/store/shard.Fence.Step]. This
// includes earlier events' writes, or a mere read could reveal a value that is later lost.
//
// The gate also needs proof that this node still owned the shard after the event began, or a
// partitioned owner would serve stale reads. The lease
// ([github.com/ringfence/ringfence/store/replica/group]) supplies it. If ownership ends first, held
// replies fail as "may have run". [Tenure] lists the exact conditions.
//
// Not for applications.
package tenure
