package rewind

import (
	"errors"
	"fmt"
	"hash/crc32"
	"os"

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
	size int
	sum  uint32
}

// spareBytes is how much a spool stores even on a disk that is low.
const spareBytes = 16 << 20

func (s *spool) add(ws []shard.Write) (err error) {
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
	s.entries = append(s.entries, spooled{len(s.buf), crc32.ChecksumIEEE(s.buf)})
	s.size += int64(len(s.buf))
	return nil
}

// each calls fn with the batches in order, and with the bytes before each. fn owns the writes.
func (s *spool) each(fn func(ws []shard.Write, offset int64) error) error {
	offset := int64(0)
	for _, e := range s.entries {
		b := make([]byte, e.size)
		if _, err := s.file.ReadAt(b, offset); err != nil {
			return spoolError(err)
		}
		var c shard.Command
		if crc32.ChecksumIEEE(b) != e.sum || shard.DecodeCommand(b, &c) != nil {
			return spoolError(errors.New("it has changed on the disk"))
		}
		if err := fn(c.Writes, offset); err != nil {
			return err
		}
		offset += int64(e.size)
	}
	return nil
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
