package store

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// installChunk is how many bytes Add collects before it writes them.
const installChunk = 1 << 20

// ErrInstalling means that another installation into the group is under way.
var ErrInstalling = errors.New("store: a snapshot is already being installed into this group")

// Install loads a new state of a shard beside the current one. Stage makes it the current one,
// atomically: after a crash there is either the old state or the new one. It needs little memory.
// Only one goroutine at a time may use it. It ends with a committed Stage or with Abort.
type Install struct {
	e     *Engine
	g     ring.GroupID
	gs    *groupState
	rec   ReplicaRecord // the record after the installation
	batch pebbleBatch
	key   []byte
	ended bool

	offer      installOffer // see AdmitInstall
	hasWritten bool
}

// NewInstall begins an installation. The group must have a replica here.
func (e *Engine) NewInstall(g ring.GroupID) (*Install, error) {
	gs, err := e.group(g)
	if err != nil {
		return nil, err
	}
	// Read the record only after the last installation has ended. Otherwise this one could get the
	// generation that has just become live, and erase it.
	if !gs.installing.CompareAndSwap(false, true) {
		return nil, ErrInstalling
	}
	rec, err := e.Replica(g)
	if err == nil && rec.Replica == 0 {
		err = fmt.Errorf("store: %v has no replica here to install a snapshot into", g)
	}
	if err != nil {
		gs.installing.Store(false)
		return nil, err
	}
	rec.generation++
	i := &Install{e: e, g: g, gs: gs, rec: rec, batch: dbOf(e).NewBatch()}
	from := i.prefix()
	// An aborted installation may have left data.
	if err := i.batch.DeleteRange(from, shard.PrefixEnd(from), nil); err != nil {
		return nil, errors.Join(err, i.Abort())
	}
	return i, nil
}

func (i *Install) prefix() []byte { return appendDataPrefix(nil, i.g, i.rec.generation) }

// Add adds a key. It copies the bytes. It returns ErrSnapshotTooLarge before the disk is full.
func (i *Install) Add(key, value []byte) error {
	if i.ended {
		return ErrClosed
	}
	i.key = append(appendDataPrefix(i.key[:0], i.g, i.rec.generation), key...)
	if err := i.batch.Set(i.key, value, nil); err != nil {
		return err
	}
	if i.batch.Len() < installChunk {
		return nil
	}
	if err := i.makeRoom(); err != nil {
		return err
	}
	return i.flush()
}

// flush writes what was added. It needs no sync: the batch that makes the data current comes later
// in the same WAL.
func (i *Install) flush() error {
	if !i.e.gate.enter() {
		return ErrClosed
	}
	defer i.e.gate.leave()
	i.e.space.noteWritten(i.batch.Len())
	i.e.space.admissions.noteWritten(i.g, uint64(i.batch.Len()))
	i.hasWritten = true
	if err := i.batch.Commit(pebble.NoSync); err != nil {
		return err
	}
	i.batch.Reset()
	return nil
}

// Stage adds to b the write that makes the loaded state the group's current one. This takes effect
// together with the rest of b.
func (i *Install) Stage(b *Batch) error {
	if i.ended {
		return ErrClosed
	}
	now, err := i.e.Replica(i.g)
	if err != nil {
		return err
	}
	if now.Replica != i.rec.Replica || now.generation+1 != i.rec.generation {
		return fmt.Errorf("store: %v: replica %d is gone, so its snapshot is not needed",
			i.g, i.rec.Replica)
	}
	if err := i.flush(); err != nil {
		return err
	}
	b.set(appendReplicaKey(nil, i.g), appendReplica(nil, i.rec))
	b.Notify(i)
	return nil
}

// Committed switches readers to the new state and then removes the old one. Batch.Commit calls it.
func (i *Install) Committed(bool) {
	i.e.replicas.put(i.rec)
	i.gs.generation.Store(i.rec.generation)
	old := appendDataPrefix(nil, i.g, i.rec.generation-1)
	if err := dbOf(i.e).DeleteRange(old, shard.PrefixEnd(old), pebble.NoSync); err != nil {
		i.e.log.Warn("cannot remove the data that a snapshot replaced; the next start removes it",
			"group", i.g, "error", err)
	}
	i.end(true)
}

// Abort discards the loaded data. It does nothing after a committed Stage or an earlier Abort.
func (i *Install) Abort() error {
	if i.ended {
		return nil
	}
	defer i.end(false)
	if !i.e.gate.enter() {
		return nil // the next Open removes the data
	}
	defer i.e.gate.leave()
	from := i.prefix()
	err := dbOf(i.e).DeleteRange(from, shard.PrefixEnd(from), pebble.NoSync)
	if i.hasWritten {
		// No log changes with this deletion, so Reclaim would see no reason to flush it.
		i.e.space.discarded.Store(true)
	}
	return err
}

func (i *Install) end(isInstalled bool) {
	i.ended = true
	i.e.space.admissions.noteEnd(i.g, isInstalled)
	i.gs.installing.Store(false)
	_ = i.batch.Close()
}
