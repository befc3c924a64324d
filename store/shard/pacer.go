package shard

// LargeBatchBytes is the size, by WriteSize, from which a batch should wait for its turn.
const LargeBatchBytes = 32 << 10

// Pacer is a Lease that knows when the links to other nodes have room for a large batch. This is
// advice: Commit accepts a batch without a turn, and the shard's later batches then wait behind it.
type Pacer interface {
	// RequestTurn returns nil if a batch of this size should be committed now. Otherwise turn is
	// closed when it should, and a caller that stops waiting calls cancel.
	RequestTurn(bytes int) (turn <-chan struct{}, cancel func())
}
