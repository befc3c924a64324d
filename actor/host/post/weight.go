package post

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	// Overhead is what a waiting message weighs besides its record: its keys and its memory.
	Overhead = 256
	// ReplyPlace is a place for Message.Writes that Send never reaches: a batch counts its messages
	// in 16 bits. At the place of another message, a reply would overwrite it.
	ReplyPlace = 1 << 16
)

// Weight returns the bytes of a sender's waiting messages, each with its Overhead.
func (o *Office) Weight(from actor.ID) int {
	if s := o.senders[from]; s != nil {
		return s.bytes + s.count*Overhead
	}
	return 0
}

// weighEvery is for how many stored messages of a sender a new owner reads one record. Reading all
// would hold up the shard. If it read none, each new owner would grant the sender its bound again.
const weighEvery = 100

// weighStored estimates the sizes of the messages that Open has found.
func (o *Office) weighStored(r shard.Reader) error {
	for _, s := range o.senders {
		size := 0
		for i, n := 1, s.items.First; n != nil; i, n = i+1, n.Next {
			if i%weighEvery == 0 {
				record, _, err := r.Get(n.Value.Key())
				if err != nil {
					return err
				}
				size = len(record)
			}
			n.Value.weight = size
			s.bytes += size
		}
	}
	return nil
}
