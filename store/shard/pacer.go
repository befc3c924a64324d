package shard

// LargeBatchBytes is the size, measured by [WriteSize], at which a batch should wait for its turn.
// See [Pacer].
const LargeBatchBytes = 32 << 10

// A Pacer is a [Lease] that knows when the links to other nodes can take a large batch. Pacing is
// advisory: Commit accepts a batch out of turn, but the shard's later batches then wait behind it.
type Pacer interface {
	// RequestTurn returns nil if a batch of this size should be committed now. Otherwise it returns
	// a channel that is closed when the batch's turn comes. A caller that stops waiting must call
	// cancel.
	RequestTurn(bytes int) (turn <-chan struct{}, cancel func())
}
