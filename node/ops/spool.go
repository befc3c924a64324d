package ops

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"os"
)

// spoolBytes is how much a spool keeps in memory.
const spoolBytes = 16 << 20

// spool keeps lines for later: the first ones in memory, and the rest in a temporary file. If no
// such file can be made, as in a container without /tmp, all stay in memory.
type spool struct {
	dir   string
	first [][]byte
	bytes int // of first
	file  *os.File
	w     *bufio.Writer
}

// add appends a line, which has no line break. The spool owns it afterwards.
func (s *spool) add(line []byte) error {
	if s.file == nil && s.bytes+len(line) > spoolBytes {
		if f, err := os.CreateTemp(s.dir, ".ringfence-*"); err == nil {
			_ = os.Remove(f.Name()) // so that not even kill -9 leaves it behind
			s.file, s.w = f, bufio.NewWriter(f)
		}
	}
	if s.file == nil {
		s.first, s.bytes = append(s.first, line), s.bytes+len(line)
		return nil
	}
	_, _ = s.w.Write(line) // WriteByte returns the same error
	return spoolError(s.w.WriteByte('\n'))
}

// lines returns the lines in order. The caller owns them.
func (s *spool) lines() iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for _, line := range s.first {
			if !yield(line, nil) {
				return
			}
		}
		if s.file == nil {
			return
		}
		err := s.w.Flush()
		r := bufio.NewReaderSize(io.NewSectionReader(s.file, 0, math.MaxInt64), 64<<10)
		for err == nil {
			var line []byte
			if line, err = r.ReadBytes('\n'); err == nil && !yield(line[:len(line)-1], nil) {
				return
			}
		}
		if !errors.Is(err, io.EOF) {
			yield(nil, spoolError(err))
		}
	}
}

// reset empties the spool.
func (s *spool) reset() {
	if s.file != nil {
		_ = s.file.Close() // its content is not needed
	}
	*s = spool{dir: s.dir}
}

func spoolError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot use a temporary file: %w; make room there", err)
}
