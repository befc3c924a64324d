package mirror

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/store/shard"
)

// The keys of all shards share one space, because each names its object. The state's own follow.
const (
	spaceHolds = 0xf0 // ‖ shard ‖ the key of a hold of a class or of the shard
	spaceNotes = 0xf1 // ‖ generation ‖ class ‖ 0 ‖ object ‖ 0 ‖ touch ‖ name
	spaceOwn   = 0xf2
)

var (
	keyPosition = []byte{spaceOwn, 1} // of the follower
	keyLedger   = []byte{spaceOwn, 2}
)

// stateFormat changes when the state needs other writes of the backup. It is then read again.
const stateFormat = 1

// batchBytes is how much the state collects before it commits.
const batchBytes = 2 << 20

// ledger is what the state knows about itself and the file.
type ledger struct {
	Format  int    `msgpack:"format"`
	Classes string `msgpack:"classes"`
	Shards  int    `msgpack:"shards"`
	// Published names the restore point since which the notes are complete. If it is empty, there
	// are no notes, and all objects must be copied.
	Published string `msgpack:"published"`
	// Generation begins the keys of the notes. So the ranges that remove them never overlap, which
	// would make each read dearer than the last.
	Generation uint64 `msgpack:"generation"`
	// HoldsChanged says that any overdue object may have expired, or come back.
	HoldsChanged bool `msgpack:"holds_changed"`
}

// state is the mirrored part of a backup. It implements follow.Sink and shard.Reader.
type state struct {
	ledger
	classes    classes
	beforeRead func(key []byte) error // may be nil

	// These are interfaces for the reason in store/handles.go.
	lock  io.Closer
	db    io.Closer
	batch pebbleBatch

	reloading []ring.ShardID // in this round
	lastNote  []byte

	hasNotedCopies bool
}

// pebbleBatch is a *pebble.Batch.
type pebbleBatch interface {
	Set(key, value []byte, _ *pebble.WriteOptions) error
	Delete(key []byte, _ *pebble.WriteOptions) error
	DeleteRange(start, end []byte, _ *pebble.WriteOptions) error
	Commit(*pebble.WriteOptions) error
	Len() int
	Close() error
}

func dbOf(s *state) *pebble.DB { return s.db.(*pebble.DB) }

// fatalLogger passes on only what ends the process.
type fatalLogger func(error)

func (fatalLogger) Infof(string, ...any)  {}
func (fatalLogger) Errorf(string, ...any) {}

func (l fatalLogger) Fatalf(format string, args ...any) { l(fmt.Errorf(format, args...)) }

var errInUse = errors.New("another process writes it")

// openState locks and opens the state in dir. fatal ends the process.
func openState(dir string, cfg *Config, fatal func(error)) (_ *state, err error) {
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return nil, err
	}
	lock, err := pebble.LockDirectory(dir, cfg.disk)
	if err != nil {
		if _, ok := errors.AsType[*os.PathError](err); !ok {
			err = errInUse
		}
		return nil, err
	}

	s := &state{classes: newClasses(cfg.Classes), beforeRead: cfg.beforeRead, lock: lock}
	s.db, err = pebble.Open(dir, &pebble.Options{
		// Pebble panics if it cannot begin its next log.
		FS:                          vfs.OnDiskFull(cfg.disk, func() { fatal(syscall.ENOSPC) }),
		Lock:                        lock,
		Logger:                      fatalLogger(fatal),
		FormatMajorVersion:          pebble.FormatWALSyncChunks, // finds damage in its log
		CacheSize:                   80 << 20,                   // with the memtables
		MemTableSize:                16 << 20,
		MemTableStopWritesThreshold: 3,
		L0StopWritesThreshold:       100,
		EventListener: &pebble.EventListener{
			// Pebble would retry forever, and writes would hang.
			BackgroundError: fatal,
			// The read fails too.
			DataCorruption: func(pebble.DataCorruptionInfo) {},
		},
	})
	if err != nil {
		return nil, errors.Join(stateError{err}, s.lock.Close())
	}

	s.batch = dbOf(s).NewBatch()
	if err := s.loadLedger(); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

// loadLedger also forgets a position that was reached with other classes.
func (s *state) loadLedger() error {
	b, _, err := s.Get(keyLedger)
	if err != nil {
		return err
	}
	if msgpack.Unmarshal(b, &s.ledger) == nil && s.Format == stateFormat &&
		s.Classes == s.classes.String() {
		return nil
	}

	s.ledger = ledger{Format: stateFormat, Classes: s.classes.String()}
	return s.Commit(nil)
}

func (s *state) close() error { return errors.Join(s.batch.Close(), s.db.Close(), s.lock.Close()) }

// stateError is a failure of the state's own database.
type stateError struct{ error }

func (e stateError) Unwrap() error { return e.error }

func (s *state) admitRead(key []byte) error {
	if s.beforeRead == nil {
		return nil
	}
	return s.beforeRead(key)
}

// Get implements shard.Reader.
func (s *state) Get(key []byte) ([]byte, bool, error) {
	if err := s.admitRead(key); err != nil {
		return nil, false, stateError{err}
	}

	value, closer, err := dbOf(s).Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	} else if err != nil {
		return nil, false, stateError{err}
	}
	return append([]byte{}, value...), true, closer.Close()
}

// Scan implements shard.Reader.
func (s *state) Scan(start, end []byte, reverse bool, fn func(key, value []byte) bool) error {
	if end != nil && bytes.Compare(start, end) >= 0 {
		return nil
	}
	it, err := dbOf(s).NewIter(&pebble.IterOptions{LowerBound: start, UpperBound: end})
	if err != nil {
		return stateError{err}
	}

	step, next := it.First, it.Next
	if reverse {
		step, next = it.Last, it.Prev
	}
	for err = s.admitRead(start); err == nil && step(); step = next {
		var value []byte
		if value, err = it.ValueAndErr(); err != nil || !fn(it.Key(), value) {
			break
		}
		err = s.admitRead(it.Key())
	}
	if err := cmp.Or(err, it.Close()); err != nil {
		return stateError{err}
	}
	return nil
}

// scan calls fn for the keys of a range, until it fails.
func scan(r shard.Reader, in shard.ObjectRange, fn func(key, value []byte) error) (err error) {
	failed := r.Scan(in.Start, in.End, false, func(key, value []byte) bool {
		err = fn(key, value)
		return err == nil
	})
	return errors.Join(failed, err)
}

// Select implements follow.Sink.
func (s *state) Select(ws []shard.Write) ([]shard.Write, error) {
	selected := ws[:0]
	for _, w := range ws {
		w, wanted, err := s.classes.selectWrite(w)
		if err != nil {
			return nil, err
		}
		if wanted {
			selected = append(selected, w)
		}
	}
	return selected, nil
}

// Reset implements follow.Sink.
func (s *state) Reset(_ context.Context, from backup.Settings) error {
	s.Shards, s.Published = from.Shards, ""
	s.write(shard.Write{Key: []byte{0}, End: []byte{spaceOwn}, Delete: true})
	return s.writeLedger()
}

// Clear implements follow.Sink.
func (s *state) Clear(ctx context.Context, shards []ring.ShardID) error {
	if err := s.flush(pebble.NoSync); err != nil {
		return err
	}

	s.reloading, s.HoldsChanged = shards, true
	for _, of := range shards {
		in := shard.PrefixRange(makeHoldKey(of, nil))
		s.write(shard.Write{Key: in.Start, End: in.End, Delete: true})
	}
	return scan(s, shard.ObjectRange{End: []byte{spaceHolds}}, func(key, _ []byte) error {
		w, class, object, err := restore.Route(shard.Write{Key: key, Delete: true}, false)
		if err != nil || !slices.Contains(shards, ring.ShardOf(class, object, s.Shards)) {
			return err
		}

		s.write(w)
		s.note(actor.ID{Class: class, Key: object}, touchWhole, nil)
		return s.flushIfFull(ctx)
	})
}

// Apply implements follow.Sink.
func (s *state) Apply(ctx context.Context, of ring.ShardID, ws []shard.Write) error {
	isReloaded := slices.Contains(s.reloading, of)
	for _, w := range ws {
		if isWideHold(w.Key) {
			w.Key, s.HoldsChanged = makeHoldKey(of, w.Key), true
		}
		s.write(w)
		if s.Published == "" {
			continue
		}

		id, t, name := findTouch(&w)
		if t != 0 && isReloaded {
			t, name = touchWhole, nil
		}
		if t != 0 {
			s.note(id, t, name)
		}
	}
	return s.flushIfFull(ctx)
}

func makeHoldKey(of ring.ShardID, key []byte) []byte {
	return append(binary.BigEndian.AppendUint16([]byte{spaceHolds}, uint16(of)), key...)
}

// Commit implements follow.Sink.
func (s *state) Commit(position []byte) error {
	s.reloading, s.lastNote = nil, nil
	s.write(shard.Write{Key: keyPosition, Value: position})
	if err := s.writeLedger(); err != nil {
		return err
	}
	return s.flush(pebble.Sync)
}

// write adds to the batch. A batch without an index returns no errors.
func (s *state) write(w shard.Write) {
	switch {
	case !w.Delete:
		_ = s.batch.Set(w.Key, w.Value, nil)
	case !w.IsRange():
		_ = s.batch.Delete(w.Key, nil)
	case bytes.Compare(w.Key, w.End) < 0:
		_ = s.batch.DeleteRange(w.Key, w.End, nil)
	}
}

func (s *state) writeLedger() error {
	b, err := msgpack.Marshal(&s.ledger)
	s.write(shard.Write{Key: keyLedger, Value: b})
	return err
}

func (s *state) flushIfFull(ctx context.Context) error {
	if s.batch.Len() < batchBytes {
		return context.Cause(ctx)
	}
	return errors.Join(s.flush(pebble.NoSync), context.Cause(ctx))
}

func (s *state) flush(o *pebble.WriteOptions) error {
	err := errors.Join(s.batch.Commit(o), s.batch.Close())
	s.batch = dbOf(s).NewBatch()
	if err != nil {
		return stateError{err}
	}
	return nil
}
