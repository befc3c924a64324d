package mail

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor/workers/email"
)

const (
	maxInMemory = 128 << 10
	// minFreeDisk is what messages leave free. Anybody can send mail, and a node whose disk is full
	// exits.
	minFreeDisk = 256 << 20
)

// A spool holds one message while its handlers run. A large one is in a file without a name, which
// a crash does not leave behind.
type spool struct {
	dir    string
	memory []byte
	file   *os.File
	size   int64
	err    error // why it lacks a part of the message
}

// Write never fails, because the replies must follow the end of the message: see s.err.
func (s *spool) Write(p []byte) (int, error) {
	s.size += int64(len(p))
	if s.size <= maxInMemory {
		s.memory = append(s.memory, p...)
	} else if s.err == nil && s.size <= email.MaxIncoming {
		s.err = s.writeFile(p)
	}
	return len(p), nil
}

func (s *spool) writeFile(p []byte) (err error) {
	if disk, err := vfs.Default.GetDiskUsage(s.dir); err == nil && disk.AvailBytes < minFreeDisk {
		return fmt.Errorf("%s has less than %d MiB free", s.dir, minFreeDisk>>20)
	}

	if s.file == nil {
		if s.file, err = os.CreateTemp(s.dir, ".email-*"); err != nil {
			return err
		}
		if err := os.Remove(s.file.Name()); err != nil {
			return err
		}
		p = append(s.memory, p...)
		s.memory = nil
	}
	_, err = s.file.Write(p)
	return err
}

func (s *spool) reader() io.ReaderAt {
	if s.file != nil {
		return s.file
	}
	return bytes.NewReader(s.memory)
}

func (s *spool) close() {
	if s.file != nil {
		s.file.Close()
	}
}
