package control

import (
	"slices"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/internal/heal/verdict"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// replacedKey is where the system shard keeps ring.Sequencer.Replaced.
var replacedKey = shard.SystemKey("replaced")

func readReplaced(get func(key []byte) ([]byte, bool, error)) (ids []ring.NodeID, err error) {
	b, ok, err := get(replacedKey)
	if err != nil || !ok {
		return nil, err
	}
	if transport.DecodeBody(b, &ids) != nil {
		return nil, nil // all stay out, which is better than a cluster without a sequencer
	}
	return ids, nil
}

func replacedWrite(ids []ring.NodeID) shard.Write {
	b, _ := msgpack.Marshal(ids) // numbers cannot fail
	return shard.Write{Key: replacedKey, Value: b}
}

// keepOut applies leave or remove to a node that the sequencer has already given up. It returns the
// ring that commits this, or nil for any other node. The caller holds the lock.
func (q *sequencer) keepOut(r *ring.Ring, id ring.NodeID) *ring.Ring {
	if !slices.Contains(q.machine.Replaced(), id) {
		return nil
	}

	q.machine.KeepOut(id)
	return r.After(r.Epoch())
}

// ReadStanding returns what this node's replica of the system shard says of a node that knows the
// ring of an epoch. That is verdict.Missing if there is no replica, or only an older one.
func ReadStanding(e *store.Engine, id ring.NodeID, epoch ring.Epoch) verdict.Standing {
	hasApplied, err := replica.HasAppliedLog(e, ring.SystemGroup) // before the state is read
	if err != nil {
		return verdict.Missing
	}

	state := e.StateReader(ring.SystemGroup)
	b, _, err := state.Get(ringKey)
	if err != nil {
		return verdict.Missing
	}
	r, err := ring.Decode(b)
	if err != nil {
		return verdict.Missing
	}

	ids, err := readReplaced(state.Get) // after the ring, so that the list is no older
	if err != nil {
		return verdict.Missing
	}
	return verdict.Record{Ring: r, Replaced: ids, IsBehind: !hasApplied}.Standing(id, epoch)
}
