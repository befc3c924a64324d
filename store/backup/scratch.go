package backup

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	scratchBytes = 16 << 20 // of writes that wait in memory
	pageBytes    = 1 << 20
	writeCost    = 64 // bytes that a write takes in memory beside its key and value
)

// scratch is a temporary database that turns writes into a state, which need not fit in memory.
type scratch struct {
	dir       string
	db        *pebble.DB
	unflushed int
	failed    chan error
}

func openScratch(tempDir, prefix string) (_ *scratch, err error) {
	s := &scratch{failed: make(chan error, 1)}
	if s.dir, err = os.MkdirTemp(tempDir, prefix); err != nil {
		return nil, explainScratch(err)
	}
	// On a full disk, Pebble would stall writes forever. So it never stalls, and applyUnder waits.
	s.db, err = pebble.Open(s.dir, &pebble.Options{DisableWAL: true,
		Logger: quiet{pebble.DefaultLogger}, MemTableSize: 2 * scratchBytes,
		MemTableStopWritesThreshold: 1000, L0StopWritesThreshold: math.MaxInt32,
		EventListener: &pebble.EventListener{BackgroundError: func(err error) {
			select {
			case s.failed <- err:
			default:
			}
		}}})
	if err != nil {
		os.RemoveAll(s.dir)
		return nil, explainScratch(err)
	}
	return s, nil
}

// ErrTempDir is a failure of the temporary directory, which says nothing about a backup.
var ErrTempDir = errors.New("cannot use the temporary directory")

func explainScratch(err error) error {
	return fmt.Errorf("%w: %w; set TMPDIR to a directory with room for the data", ErrTempDir, err)
}

func (s *scratch) close() {
	_ = s.db.Close() // nothing in it is needed any more
	os.RemoveAll(s.dir)
}

func (s *scratch) applyWrites(id ring.ShardID, ws []shard.Write) error {
	return s.applyUnder(statePrefix(0, id), ws)
}

func (s *scratch) applyUnder(prefix []byte, ws []shard.Write) error {
	for _, w := range ws {
		s.unflushed += len(w.Key) + len(w.End) + len(w.Value) + writeCost
	}
	if err := store(s.db, prefix, ws); err != nil {
		return explainScratch(err)
	}
	if s.unflushed < scratchBytes {
		return nil
	}
	s.unflushed = 0
	flushed, err := s.db.AsyncFlush()
	if err == nil {
		select {
		case <-flushed:
			return nil
		case err = <-s.failed:
		}
	}
	return explainScratch(err)
}

// scanPages yields a shard's keys in order. The same state always gives the same pages.
func (s *scratch) scanPages(id ring.ShardID, yield func([]shard.Write) error) error {
	prefix := statePrefix(0, id)
	it, err := s.db.NewIter(
		&pebble.IterOptions{LowerBound: prefix, UpperBound: shard.PrefixEnd(prefix)})
	if err != nil {
		return err
	}
	defer it.Close()
	var page []shard.Write
	size := 0
	for it.First(); it.Valid(); it.Next() {
		value, err := it.ValueAndErr()
		if err != nil {
			return err
		}
		n := len(it.Key()) + len(value) + writeCost
		if len(page) > 0 && size+n > pageBytes {
			if err := yield(page); err != nil {
				return err
			}
			page, size = nil, 0
		}
		w := shard.Write{Key: bytes.Clone(it.Key()[len(prefix):]), Value: bytes.Clone(value)}
		page, size = append(page, w), size+n
	}
	if err := it.Error(); err != nil || len(page) == 0 {
		return err
	}
	return yield(page)
}
