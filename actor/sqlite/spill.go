package sqlite

import (
	"bytes"
	"os"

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
	if s.file != nil {
		return s.file.ReadAt(b, off)
	}
	return bytes.NewReader(s.memory).ReadAt(b, off)
}

func (s *spill) WriteAt(b []byte, off int64) (int, error) {
	end := off + int64(len(b))
	if s.file == nil && !s.noFile && end > spillMemory {
		s.file, _ = resources.TempFile()
		if s.noFile = s.file == nil; !s.noFile {
			if _, err := s.file.Write(s.memory); err != nil {
				return 0, vfs.SystemError(err, sqlite3.FULL)
			}
			s.memory = nil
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
	n, err := s.file.WriteAt(b, off)
	if err != nil {
		err = vfs.SystemError(err, sqlite3.FULL)
	}
	return n, err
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
