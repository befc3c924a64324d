package store

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/decode"
)

// Identity identifies a data directory. Node is chosen at the first open. The other fields are zero
// until SetCluster sets them, once. After a restore only Cluster is zero.
type Identity struct {
	Node     ring.NodeID
	Cluster  ring.ClusterID
	Shards   int
	Replicas int
	Timing   string
}

// Limits of named records.
const (
	MaxRecordName  = 128
	MaxRecordBytes = 16 << 20
)

const identityFormat = 1

func appendIdentity(b []byte, id Identity) []byte {
	b = append(b, identityFormat)
	b = binary.BigEndian.AppendUint64(b, uint64(id.Node))
	b = append(b, id.Cluster[:]...)
	b = binary.AppendUvarint(b, uint64(id.Shards))
	b = binary.AppendUvarint(b, uint64(id.Replicas))
	b = binary.AppendUvarint(b, uint64(len(id.Timing)))
	return append(b, id.Timing...)
}

func decodeIdentity(b []byte) (Identity, error) {
	var id Identity
	if len(b) < 1+8+16 || b[0] != identityFormat {
		return id, errors.New("cannot read the node's identity")
	}
	id.Node = ring.NodeID(binary.BigEndian.Uint64(b[1:]))
	copy(id.Cluster[:], b[9:])
	d := decode.Reader{Rest: b[25:]}
	id.Shards = int(d.Uvarint())
	id.Replicas = int(d.Uvarint())
	id.Timing = string(d.Bytes())
	return id, d.End("identity")
}

// loadIdentity reads the identity, or creates one in an empty directory. known is the node in the
// FORMAT file. That file is written after the identity, so a directory that has it and no identity
// has lost data.
func (e *Engine) loadIdentity(known ring.NodeID) error {
	v, ok, err := e.get([]byte{spaceNode, nodeIdentity})
	if err != nil {
		return e.openError(err)
	}
	if ok {
		if e.identity, err = decodeIdentity(v); err != nil {
			return e.Damaged(err)
		}
	}
	switch {
	case known != 0 && e.identity.Node != known:
		return e.Damaged(fmt.Errorf("it belongs to node %v, but its database is that of node %v",
			known, e.identity.Node))
	case known != 0:
		return nil
	case !ok:
		if e.identity.Node, err = newNodeID(); err != nil {
			return err
		}
		if err := e.put([]byte{spaceNode, nodeIdentity},
			appendIdentity(nil, e.identity)); err != nil {
			return err
		}
	}
	// Pebble creates a database in its oldest format and then raises the format. But the first WAL
	// keeps the old format, which hides damage. A flush begins a new WAL.
	if err := dbOf(e).Flush(); err != nil {
		return e.openError(err)
	}
	if e.stage == stageRestoring {
		return nil
	}
	return e.writeFormat(e.identity.Node)
}

func newNodeID() (ring.NodeID, error) {
	for {
		var b [8]byte
		if _, err := rand.Read(b[:]); err != nil {
			return 0, fmt.Errorf("cannot generate a node ID: %w", err)
		}
		if n := ring.NodeID(binary.BigEndian.Uint64(b[:])); n != 0 {
			return n, nil
		}
	}
}

// Identity returns the identity of the data directory.
func (e *Engine) Identity() Identity {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.identity
}

// SetCluster makes this node a member of a cluster, durably and forever. A second call with the
// same values does nothing; with other values it fails and says which one differs.
func (e *Engine) SetCluster(c ring.ClusterID, shards, replicas int, timing string) error {
	e.admin.Lock()
	defer e.admin.Unlock()
	have := e.Identity()
	want := Identity{
		Node:     have.Node,
		Cluster:  c,
		Shards:   shards,
		Replicas: replicas,
		Timing:   timing,
	}
	switch {
	case c.IsZero():
		return errors.New("store: a cluster ID must not be zero")
	case shards < 1 || shards > ring.MaxShards:
		return fmt.Errorf("store: %d shards: want 1 to %d", shards, ring.MaxShards)
	case replicas < 1 || replicas > ring.MaxReplicas:
		return fmt.Errorf("store: %d replicas: want 1 to %d", replicas, ring.MaxReplicas)
	case have.Cluster.IsZero():
		if err := e.put([]byte{spaceNode, nodeIdentity}, appendIdentity(nil, want)); err != nil {
			return err
		}
		e.mu.Lock()
		e.identity = want
		e.mu.Unlock()
		e.isMemberStale.Store(true)
		return nil
	case have.Cluster != c:
		return fmt.Errorf("data directory %s belongs to cluster %v, not %v: "+
			"use that cluster's addresses, or another, empty --data to join as a new node", e.dir,
			have.Cluster, c)
	case have.Shards != shards:
		return fmt.Errorf("cluster %v has %d shards, not %d: the number is fixed when a cluster "+
			"forms; leave --shards out", c, have.Shards, shards)
	case have != want:
		return fmt.Errorf(
			"data directory %s keeps %d replicas and timing %q for cluster %v, not %d and %q",
			e.dir, have.Replicas, have.Timing, c, replicas, timing)
	}
	return nil
}

// PutRecord stores a small value of the node under a name of 1 to 128 bytes. It returns when the
// value is durable.
func (e *Engine) PutRecord(name string, value []byte) error {
	if len(name) < 1 || len(name) > MaxRecordName || len(value) > MaxRecordBytes {
		return fmt.Errorf(
			"store: record %.40q of %d bytes: want a name of 1 to %d bytes and at most %d bytes",
			name, len(value), MaxRecordName, MaxRecordBytes)
	}
	defer e.noteRecord(name)
	return e.put(nodeRecordKey(name), value)
}

// PutRecords is PutRecord for several records. All or none are stored, with one fsync.
func (e *Engine) PutRecords(records map[string][]byte) error {
	b := e.NewBatch()
	defer b.Close()
	for name, value := range records {
		if len(name) < 1 || len(name) > MaxRecordName || len(value) > MaxRecordBytes {
			return fmt.Errorf("store: record %.40q of %d bytes: want a name of 1 to %d bytes and "+
				"at most %d bytes", name, len(value), MaxRecordName, MaxRecordBytes)
		}
		b.set(nodeRecordKey(name), value)
		defer e.noteRecord(name)
	}
	return b.commit(true)
}

// DeleteRecord deletes a record durably, if it exists.
func (e *Engine) DeleteRecord(name string) error {
	if !e.gate.enter() {
		return ErrClosed
	}
	defer e.gate.leave()
	defer e.noteRecord(name)
	return dbOf(e).Delete(nodeRecordKey(name), pebble.Sync)
}

// Record returns the value that PutRecord last stored under the name. The caller owns the bytes.
func (e *Engine) Record(name string) (value []byte, ok bool, err error) {
	return e.get(nodeRecordKey(name))
}

// put stores a value durably.
func (e *Engine) put(key, value []byte) error {
	if !e.gate.enter() {
		return ErrClosed
	}
	defer e.gate.leave()
	return dbOf(e).Set(key, value, pebble.Sync)
}

// get returns a copy of a value.
func (e *Engine) get(key []byte) ([]byte, bool, error) {
	if !e.gate.enter() {
		return nil, false, ErrClosed
	}
	defer e.gate.leave()

	value, ok, err := getCopy(dbOf(e), key)
	if pebble.IsCorruptionError(err) {
		err = e.Damaged(err)
	}
	return value, ok, err
}

// find is get for keys that usually do not exist. Pebble's Get does not use the Bloom filters of
// the last level, which has nearly all data, so it reads a block of a table to learn that a key is
// missing. Only an iterator can use these filters. For a recently written key it takes a
// microsecond or two longer.
func (e *Engine) find(key []byte) (value []byte, ok bool, err error) {
	if !e.gate.enter() {
		return nil, false, ErrClosed
	}
	defer e.gate.leave()
	it, err := dbOf(e).NewIter(&findOptions)
	if err != nil {
		return nil, false, err
	}
	if ok = it.SeekPrefixGE(key); ok {
		var v []byte
		v, err = it.ValueAndErr()
		value = append(make([]byte, 0, len(v)), v...)
	}
	if err = errors.Join(err, it.Close()); err != nil {
		return nil, false, err
	}
	return value, ok, nil
}

var findOptions = pebble.IterOptions{UseL6Filters: true}

// getCopy reads from the database or from a snapshot of it.
func getCopy(r pebble.Reader, key []byte) ([]byte, bool, error) {
	v, c, err := r.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	out := append(make([]byte, 0, len(v)), v...)
	if err := c.Close(); err != nil { // only here Pebble says that it could not read a large value
		return nil, false, err
	}
	return out, true, nil
}
