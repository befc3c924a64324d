package rewind

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os"

	"github.com/ringfence/ringfence/node/internal/rewind/plan"
	"github.com/ringfence/ringfence/store/shard"
)

// spool keeps the batches of a rewind in a temporary file, as entries of a log.
type spool struct {
	dir     string
	diskLow func() bool

	file    *os.File // nil until the first batch
	entries []spooled
	size    int64
	buf     []byte
}

type spooled struct {
	offset int64
	size   int
	sum    uint32
}

// spareBytes is how much a spool stores even on a disk that is low.
const spareBytes = 16 << 20

// add appends an entry to the history of an object.
func (s *spool) add(to *source, ws []shard.Write) (err error) {
	if s.size > spareBytes && s.diskLow() { // a node exits when its disk is full
		return spoolError(errors.New("the disk is nearly full"))
	}
	if s.file == nil {
		if s.file, err = os.CreateTemp(s.dir, ".rewind-*"); err != nil {
			return spoolError(err)
		}
		_ = os.Remove(s.file.Name()) // so that not even kill -9 leaves it behind
	}
	s.buf = shard.AppendBatchHead(s.buf[:0], 1, 1, 1)
	for i := range ws {
		s.buf = shard.AppendWrite(s.buf, &ws[i])
	}
	if _, err := s.file.Write(s.buf); err != nil {
		return spoolError(err)
	}
	to.entries = append(to.entries, len(s.entries))
	s.entries = append(s.entries, spooled{s.size, len(s.buf), crc32.ChecksumIEEE(s.buf)})
	s.size += int64(len(s.buf))
	return nil
}

// batch is what a rewind writes of one entry.
type batch struct {
	entry int
	plan.Remainder
}

// compact returns the batches that give an empty object the state after its entries.
func (s *spool) compact(ctx context.Context, entries []int) (batches []batch, _ error) {
	remainders, err := plan.Compact(len(entries), func(i int) ([]shard.Write, error) {
		if err := context.Cause(ctx); err != nil {
			return nil, err
		}
		return s.readEntry(entries[i])
	})
	for i, r := range remainders {
		if r.Size > 0 {
			batches = append(batches, batch{entries[i], r})
		}
	}
	return batches, err
}

// read returns the writes of a batch. It is safe for concurrent use after the last add.
func (s *spool) read(b batch) ([]shard.Write, error) {
	ws, err := s.readEntry(b.entry)
	return b.Filter(ws), err
}

func (s *spool) readEntry(i int) ([]shard.Write, error) {
	e := s.entries[i]
	b := make([]byte, e.size)
	if _, err := s.file.ReadAt(b, e.offset); err != nil {
		return nil, spoolError(err)
	}
	var c shard.Command
	if crc32.ChecksumIEEE(b) != e.sum || shard.DecodeCommand(b, &c) != nil {
		return nil, spoolError(errors.New("it has changed on the disk"))
	}
	return c.Writes, nil
}

func (s *spool) close() {
	if s.file != nil {
		_ = s.file.Close() // its content is not needed
	}
}

func spoolError(err error) error {
	return fmt.Errorf("cannot use a temporary file on the object's owner: %w; check the disk of "+
		"its --data", err)
}
