package store

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// keyBuffers saves an allocation for each read.
var keyBuffers = sync.Pool{New: func() any { return new([]byte) }}

// StateReader returns a reader of the group's stored state. The owner may have newer writes, which
// only its lease can read. The reader remains valid when a snapshot is installed: each read sees
// either the whole old state or the whole new one.
func (e *Engine) StateReader(g ring.GroupID) *StateReader { return &StateReader{e: e, g: g} }

// StateReader reads the stored state of one group. It implements shard.Reader.
type StateReader struct {
	e  *Engine
	g  ring.GroupID
	gs atomic.Pointer[groupState] // set by the first read
}

func (r *StateReader) group() (*groupState, error) {
	if gs := r.gs.Load(); gs != nil {
		return gs, nil
	}
	gs, err := r.e.group(r.g)
	if err == nil {
		r.gs.Store(gs)
	}
	return gs, err
}

// Get implements shard.Reader.
func (r *StateReader) Get(key []byte) ([]byte, bool, error) {
	gs, err := r.group()
	if err != nil {
		return nil, false, err
	}
	buf := keyBuffers.Get().(*[]byte)
	defer keyBuffers.Put(buf)
	for {
		gen := gs.generation.Load()
		*buf = append(appendDataPrefix((*buf)[:0], r.g, gen), key...)
		if err := r.e.admitRead((*buf)[dataPrefixLen:]); err != nil {
			return nil, false, err
		}
		v, ok, err := r.e.find(*buf)
		if ok || err != nil || gs.still(gen) {
			return v, ok, err
		}
	}
}

// admitRead returns the error of Options.BeforeRead.
func (e *Engine) admitRead(key []byte) error {
	if e.beforeRead == nil {
		return nil
	}
	return e.beforeRead(key)
}

// still reports whether gen is the current generation. The old data is removed only after the new
// generation is current. So if still returns true after a read, the read saw all data.
func (gs *groupState) still(gen uint32) bool {
	return gs.generation.Load() == gen
}

// Scan implements shard.Reader.
func (r *StateReader) Scan(start, end []byte, reverse bool, fn func(key, value []byte) bool) error {
	return r.ScanFrom(start, end, reverse, func() {}, fn)
}

// ScanFrom is like Scan, but calls begun as soon as the state that it will read is fixed:
// everything stored before, and nothing stored later. It does not call begun if there is an error
// first, or if the range is empty.
func (r *StateReader) ScanFrom(start, end []byte, reverse bool, begun func(),
	fn func(key, value []byte) bool) error {
	if end != nil && bytes.Compare(start, end) >= 0 {
		return nil
	}
	if !r.e.gate.enter() {
		return ErrClosed
	}
	defer r.e.gate.leave()
	gs, err := r.group()
	if err != nil {
		return err
	}
	for {
		gen := gs.generation.Load()
		it, err := newDataIter(dbOf(r.e), appendDataPrefix(nil, r.g, gen), start, end)
		if err != nil {
			return err
		}
		if gs.still(gen) {
			begun()
			return scanIter(r.e, it, start, reverse, fn)
		}
		if err := it.Close(); err != nil {
			return err
		}
	}
}

// View implements shard.Viewer.
func (r *StateReader) View() (shard.View, error) {
	f, err := r.e.Freeze(r.g)
	if err != nil {
		return nil, err
	}
	return f, nil
}

func newDataIter(from pebble.Reader, prefix, start, end []byte) (*pebble.Iterator, error) {
	lower := append(prefix[:len(prefix):len(prefix)], start...)
	upper := shard.PrefixEnd(prefix)
	if end != nil {
		upper = append(prefix[:len(prefix):len(prefix)], end...)
	}
	return from.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
}

// scanIter passes the pairs of a data iterator to fn and closes the iterator.
func scanIter(e *Engine, it *pebble.Iterator, start []byte, reverse bool,
	fn func(key, value []byte) bool) (err error) {
	defer func() { err = cmp.Or(err, it.Close()) }() // also if fn panics
	if err := e.admitRead(start); err != nil {
		return err
	}

	step, ok := it.Next, false
	if reverse {
		step, ok = it.Prev, it.Last()
	} else {
		ok = it.First()
	}
	for ; ok; ok = step() {
		key := it.Key()[dataPrefixLen:]
		v, err := it.ValueAndErr()
		if err != nil {
			return &shard.ValueError{Key: bytes.Clone(key), Err: err}
		}
		if !fn(key, v) {
			return nil
		}
		if err := e.admitRead(key); err != nil {
			return err
		}
	}
	return nil
}

// Frozen is a group's state at one moment, for a snapshot or a long read. It keeps old files on
// disk, so close it soon. Engine.Close closes those still open.
type Frozen struct {
	e    *Engine
	g    ring.GroupID
	snap io.Closer // see snapshotOf
	gen  uint32
}

// Freeze returns the present state of the group.
func (e *Engine) Freeze(g ring.GroupID) (*Frozen, error) {
	if !e.gate.enter() {
		return nil, ErrClosed
	}
	defer e.gate.leave()
	f := &Frozen{e: e, g: g, snap: dbOf(e).NewSnapshot()}
	r, err := readReplica(e, snapshotOf(f), g)
	if err != nil {
		return nil, errors.Join(err, f.snap.Close())
	}
	f.gen = r.generation
	e.mu.Lock()
	e.frozen[f] = struct{}{}
	e.mu.Unlock()
	return f, nil
}

// enter returns an error if the state is closed. Otherwise the caller must call gate.leave.
func (f *Frozen) enter() error {
	if !f.e.gate.enter() {
		return ErrClosed
	}
	f.e.mu.Lock()
	_, open := f.e.frozen[f]
	f.e.mu.Unlock()
	if !open {
		f.e.gate.leave()
		return ErrClosed
	}
	return nil
}

// Record reads a small value of the group.
func (f *Frozen) Record(r GroupRecord) (value []byte, ok bool, err error) {
	if err := f.enter(); err != nil {
		return nil, false, err
	}
	defer f.e.gate.leave()
	return getCopy(snapshotOf(f), appendRecordKey(nil, f.g, r))
}

// Get implements shard.Reader.
func (f *Frozen) Get(key []byte) ([]byte, bool, error) {
	if err := f.enter(); err != nil {
		return nil, false, err
	}
	defer f.e.gate.leave()
	stored := append(appendDataPrefix(nil, f.g, f.gen), key...)
	if err := f.e.admitRead(stored[dataPrefixLen:]); err != nil {
		return nil, false, err
	}
	return getCopy(snapshotOf(f), stored)
}

// Scan implements shard.Reader.
func (f *Frozen) Scan(start, end []byte, reverse bool, fn func(key, value []byte) bool) error {
	if end != nil && bytes.Compare(start, end) >= 0 {
		return nil
	}
	if err := f.enter(); err != nil {
		return err
	}
	defer f.e.gate.leave()
	it, err := newDataIter(snapshotOf(f), appendDataPrefix(nil, f.g, f.gen), start, end)
	if err != nil {
		return err
	}
	return scanIter(f.e, it, start, reverse, fn)
}

// Export calls fn for all data after the key after, in ascending order; nil means from the
// beginning. It stops when fn returns an error, and returns that. key and value are valid only
// during the call.
func (f *Frozen) Export(after []byte, fn func(key, value []byte) error) error {
	start := after
	if after != nil {
		start = append(after[:len(after):len(after)], 0)
	}
	var ferr error
	err := f.Scan(start, nil, false, func(k, v []byte) bool {
		ferr = fn(k, v)
		return ferr == nil
	})
	return errors.Join(ferr, err)
}

// Close frees the state. No read may be in progress. A second call does nothing.
func (f *Frozen) Close() error {
	f.e.mu.Lock()
	defer f.e.mu.Unlock()
	if _, open := f.e.frozen[f]; !open {
		return nil
	}
	delete(f.e.frozen, f)
	return f.snap.Close()
}
