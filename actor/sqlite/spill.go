package sqlite

import (
	"bytes"
	"errors"
	"io"
	"os"
	"syscall"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/vfs"

	"github.com/ringfence/ringfence/actor/sqlite/resources"
)

const (
	spillMemory = 1 << 20 // bytes of a spill that stay in memory
	// spillMost bounds each temporary file of a statement, so that a runaway query does not fill
	// the node's disk. Those of steps have no bound.
	spillMost = 1 << 30
	spillStep = 8 << 20 // bytes between two looks at the disk
)

var tempFile = resources.TempFile // tests replace it

// spill is a temporary file: of a sort, of a subquery, or of a draft. It is in memory while it is
// small. Where no file can be made, it stays there up to maxMemory. It implements vfs.File.
type spill struct {
	inert
	limit  int64 // 0: none
	memory []byte
	file   *os.File
	noFile bool
	size   int64
}

func (s *spill) ReadAt(b []byte, off int64) (int, error) {
	if s.file == nil {
		return bytes.NewReader(s.memory).ReadAt(b, off)
	}

	n, err := s.file.ReadAt(b, off)
	if err != nil && err != io.EOF {
		return 0, fileError(err)
	}
	return n, err
}

// fileError tells a lack of space, which is a limit, from a failure of the disk.
func fileError(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return vfs.SystemError(err, sqlite3.FULL)
	}
	// SQLite's binding gives an error that it does not know a code of the same kind.
	return &Error{Code: ioError, Message: err.Error(), cause: err}
}

func (s *spill) WriteAt(b []byte, off int64) (int, error) {
	end := off + int64(len(b))
	if s.file == nil && !s.noFile && end > spillMemory {
		if err := s.moveToFile(); err != nil {
			return 0, err
		}
	}
	if s.limit > 0 && end > s.limit || s.file == nil && end > maxMemory {
		return 0, sqlite3.FULL
	}
	// A node ends if its log cannot be written, so a statement must not take the last bytes.
	if end/spillStep > s.size/spillStep && !resources.HasTempRoom(spillStep) {
		return 0, sqlite3.FULL
	}
	s.size = max(s.size, end)
	if s.file == nil {
		s.memory = append(s.memory, make([]byte, int(s.size)-len(s.memory))...)
		return copy(s.memory[off:], b), nil
	}
	if _, err := s.file.WriteAt(b, off); err != nil {
		return 0, fileError(err)
	}
	return len(b), nil
}

// moveToFile leaves the spill in memory if it fails, because SQLite may read it to roll back.
func (s *spill) moveToFile() error {
	f, err := tempFile()
	if s.noFile = err != nil; s.noFile {
		return nil
	}
	if _, err := f.Write(s.memory); err != nil {
		_ = f.Close() // nothing reads it
		return fileError(err)
	}
	s.file, s.memory = f, nil
	return nil
}

func (s *spill) Truncate(size int64) error {
	s.size = min(s.size, size)
	if s.file != nil {
		return s.file.Truncate(s.size)
	}
	s.memory = s.memory[:s.size]
	return nil
}

func (s *spill) Close() error {
	s.memory = nil
	if s.file != nil {
		return s.file.Close()
	}
	return nil
}

func (s *spill) Size() (int64, error) { return s.size, nil }

// inert has the methods of a vfs.File that only one connection uses, and that no crash survives.
type inert struct{}

func (inert) Sync(vfs.SyncFlag) error                         { return nil }
func (inert) Lock(vfs.LockLevel) error                        { return nil }
func (inert) Unlock(vfs.LockLevel) error                      { return nil }
func (inert) CheckReservedLock() (bool, error)                { return false, nil }
func (inert) SectorSize() int                                 { return 0 }
func (inert) DeviceCharacteristics() vfs.DeviceCharacteristic { return 0 }
