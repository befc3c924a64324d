package store

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/decode"
	"github.com/ringfence/ringfence/store/shard"
)

// groupState is what the engine keeps in memory for a group: the current generation of its data. A
// snapshot is loaded into the next generation, in many small batches. Then one small batch makes
// that generation current. So an installation is atomic, however large the shard is. Generations of
// a group only grow.
type groupState struct {
	generation atomic.Uint32
	installing atomic.Bool
}

// ReplicaRecord says which replica of a group this data directory has. When the replica is removed,
// the record remains as its tombstone.
type ReplicaRecord struct {
	Group   ring.GroupID
	Replica ring.ReplicaID // 0 if there is none
	MinNext ring.ReplicaID // replicas with lower IDs were here and must never return

	generation uint32
}

// replicaRecords is a copy of the replicas' records in memory. The writer of the logs and each
// change of the ring need them, and a failed read there would end the process.
type replicaRecords struct {
	isLoaded bool     // not changed after Open; a read-only engine has no copy
	byGroup  sync.Map // ring.GroupID → ReplicaRecord
}

func (c *replicaRecords) put(r ReplicaRecord) { c.byGroup.Store(r.Group, r) }

func (c *replicaRecords) of(g ring.GroupID) ReplicaRecord {
	if r, ok := c.byGroup.Load(g); ok {
		return r.(ReplicaRecord)
	}
	return ReplicaRecord{Group: g}
}

func (c *replicaRecords) sorted() (all []ReplicaRecord) {
	for _, r := range c.byGroup.Range {
		all = append(all, r.(ReplicaRecord))
	}
	slices.SortFunc(all, func(a, b ReplicaRecord) int { return cmp.Compare(a.Group, b.Group) })
	return all
}

func (e *Engine) loadReplicas() error {
	all, err := e.Replicas()
	for _, r := range all {
		e.replicas.put(r)
	}
	e.replicas.isLoaded = err == nil
	return err
}

const replicaFormat = 1

func appendReplica(b []byte, r ReplicaRecord) []byte {
	b = append(b, replicaFormat)
	b = binary.AppendUvarint(b, uint64(r.Replica))
	b = binary.AppendUvarint(b, uint64(r.MinNext))
	return binary.AppendUvarint(b, uint64(r.generation))
}

func decodeReplica(g ring.GroupID, b []byte) (ReplicaRecord, error) {
	d := decode.Reader{Rest: b}
	if f := d.Byte(); d.Err == nil && f != replicaFormat {
		d.Fail("a replica record has unknown format %d", f)
	}
	r := ReplicaRecord{
		Group:      g,
		Replica:    ring.ReplicaID(d.Uvarint()),
		MinNext:    ring.ReplicaID(d.Uvarint()),
		generation: uint32(d.Uvarint()),
	}
	return r, d.End("replica record of " + g.String())
}

// Replica returns the record of a group's replica on this node. Replica and MinNext are 0 if there
// never was one.
func (e *Engine) Replica(g ring.GroupID) (ReplicaRecord, error) {
	if !e.gate.enter() {
		return ReplicaRecord{}, ErrClosed
	}
	defer e.gate.leave()
	if e.replicas.isLoaded {
		return e.replicas.of(g), nil
	}
	return readReplica(e, dbOf(e), g)
}

func readReplica(e *Engine, from pebble.Reader, g ring.GroupID) (ReplicaRecord, error) {
	v, ok, err := getCopy(from, appendReplicaKey(nil, g))
	if err != nil || !ok {
		return ReplicaRecord{Group: g}, err
	}
	r, err := decodeReplica(g, v)
	if err != nil {
		return r, e.Damaged(err)
	}
	return r, nil
}

// Replicas returns the records of all groups that have, or had, a replica here, in ascending order.
func (e *Engine) Replicas() ([]ReplicaRecord, error) {
	if !e.gate.enter() {
		return nil, ErrClosed
	}
	defer e.gate.leave()
	if e.replicas.isLoaded {
		return e.replicas.sorted(), nil
	}

	it, err := dbOf(e).NewIter(
		&pebble.IterOptions{LowerBound: []byte{spaceReplica}, UpperBound: []byte{spaceReplica + 1}},
	)
	if err != nil {
		return nil, err
	}
	var all []ReplicaRecord
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		g, isGroup := parseGroup(it.Key())
		r, derr := decodeReplica(g, it.Value())
		if !isGroup || derr != nil {
			err = e.Damaged(errors.Join(errors.New("cannot read the replica records"), derr))
		}
		all = append(all, r)
	}
	return all, errors.Join(err, it.Close())
}

// CreateReplica creates a replica of a group, durably, with the records that fill sets. It fails if
// the group has a replica here, or had one with this ID or a higher one.
func (e *Engine) CreateReplica(g ring.GroupID, id ring.ReplicaID, fill func(b *Batch)) error {
	e.admin.Lock()
	defer e.admin.Unlock()
	have, err := e.Replica(g)
	switch {
	case err != nil:
		return err
	case e.MayHaveLost(id):
		return e.lostTail()
	case id == 0:
		return fmt.Errorf("store: %v: a replica ID must not be zero", g)
	case have.Replica != 0:
		return fmt.Errorf(
			"store: %v: replica %d already exists here; remove it before creating replica %d", g,
			have.Replica, id)
	case id < have.MinNext:
		return fmt.Errorf(
			"store: %v: replica %d was here and is gone forever; the next one must be %d or higher",
			g, id, have.MinNext)
	}
	return e.replaceReplica(
		ReplicaRecord{Group: g, Replica: id, MinNext: id + 1, generation: have.generation + 1},
		fill,
	)
}

// RemoveReplica removes the group's replica with its log and state, durably. It leaves a tombstone,
// so that no replica with an ID below minNext can be created here again. The replica's log and
// state must not be used afterwards.
func (e *Engine) RemoveReplica(g ring.GroupID, minNext ring.ReplicaID) error {
	e.admin.Lock()
	defer e.admin.Unlock()
	have, err := e.Replica(g)
	if err != nil {
		return err
	}
	return e.replaceReplica(ReplicaRecord{
		Group:      g,
		MinNext:    max(minNext, have.MinNext),
		generation: have.generation + 1,
	}, nil)
}

// replaceReplica removes the log and the state of a group and writes its new record, in one batch.
// The caller must hold e.admin.
func (e *Engine) replaceReplica(r ReplicaRecord, fill func(b *Batch)) error {
	b := e.NewBatch()
	defer b.Close()
	b.clearGroup(r.Group)
	b.set(appendReplicaKey(nil, r.Group), appendReplica(nil, r))
	if fill != nil {
		fill(b)
	}
	if err := b.commit(true); err != nil {
		return err
	}
	e.replicas.put(r)
	e.mu.Lock()
	defer e.mu.Unlock()
	if gs := e.groups[r.Group]; gs != nil {
		gs.generation.Store(r.generation) // readers of the old replica now find nothing
	}
	return nil
}

// group returns the group's state in memory. It reads the group's record on first use.
func (e *Engine) group(g ring.GroupID) (*groupState, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if gs := e.groups[g]; gs != nil {
		return gs, nil
	}
	r, err := e.Replica(g)
	if err != nil {
		return nil, err
	}
	gs := new(groupState)
	gs.generation.Store(r.generation)
	e.groups[g] = gs
	return gs, nil
}

// sweep removes the data of generations that are not current. An installation leaves such data if a
// crash interrupts it.
func (e *Engine) sweep() error {
	it, err := dbOf(e).NewIter(
		&pebble.IterOptions{LowerBound: []byte{spaceState}, UpperBound: []byte{spaceState + 1}},
	)
	if err != nil {
		return e.openError(err)
	}
	b := e.NewBatch()
	defer b.Close()
	for ok := it.First(); ok; {
		next, err := e.sweepAt(it.Key(), b)
		if err != nil {
			return errors.Join(err, it.Close())
		}
		ok = it.SeekGE(next)
	}
	if err := it.Close(); err != nil {
		return e.openError(err)
	}
	if b.Empty() {
		return nil
	}
	return b.Commit(false)
}

// sweepAt handles one key of a shard's state and returns the key at which to continue.
func (e *Engine) sweepAt(key []byte, b *Batch) (next []byte, err error) {
	g, ok := parseGroup(key)
	if !ok || len(key) < 6 {
		return nil, e.Damaged(fmt.Errorf("key %x belongs to no group", key))
	}
	if key[5] != partItems {
		return append(appendGroup(nil, spaceState, g), partItems), nil
	}
	if len(key) < dataPrefixLen {
		return nil, e.Damaged(fmt.Errorf("key %x belongs to no generation", key))
	}
	r, err := readReplica(e, dbOf(e), g)
	if err != nil {
		return nil, err
	}
	prefix := append([]byte(nil), key[:dataPrefixLen]...)
	next = shard.PrefixEnd(prefix)
	if binary.BigEndian.Uint32(prefix[6:]) != r.generation {
		b.deleteRange(prefix, next)
	}
	return next, nil
}
