package host

import (
	"errors"
	"io"
	"os"

	"github.com/ringfence/ringfence/actor/host/internal/claim"
	"github.com/ringfence/ringfence/actor/host/limit"
)

// fileBuffer is how many bytes an overflowFile collects before it writes them. An event with many
// keys and small values needs no file at all.
const fileBuffer = 1 << 20

var errFileFull = errors.New("no room for the temporary file of a large event")

// overflowFile is the batch.File of an event. It vanishes when it is closed.
type overflowFile struct {
	h     *Host
	claim claim.Claim // ends when the file is closed
	file  *os.File    // nil until the first flush
	size  int64       // of file
	tail  []byte      // follows the file

	holder *confinement // nil unless the event is confined: see run.holdOverflow
	held   int64
}

// split returns how many of n bytes at off are in the file, and where the others are in the tail.
func (f *overflowFile) split(n int, off int64) (inFile, at int) {
	return int(min(max(f.size-off, 0), int64(n))), int(max(off-f.size, 0))
}

func (f *overflowFile) ReadAt(b []byte, off int64) (int, error) {
	inFile, at := f.split(len(b), off)
	if inFile > 0 {
		if n, err := f.file.ReadAt(b[:inFile], off); err != nil {
			return n, err
		}
	}

	n := inFile + copy(b[inFile:], f.tail[min(at, len(f.tail)):])
	if n < len(b) {
		return n, io.ErrUnexpectedEOF
	}
	return n, nil
}

func (f *overflowFile) WriteAt(b []byte, off int64) (int, error) {
	inFile, at := f.split(len(b), off)
	if inFile > 0 {
		if n, err := f.file.WriteAt(b[:inFile], off); err != nil {
			return n, err
		}
	}

	if lacks := at + len(b) - inFile - len(f.tail); lacks > 0 {
		f.tail = append(f.tail, make([]byte, lacks)...)
	}
	copy(f.tail[at:], b[inFile:])
	if len(f.tail) >= fileBuffer {
		return len(b), f.flush()
	}
	return len(b), nil
}

func (f *overflowFile) flush() (err error) {
	// A node ends if its log cannot be written, so an event must not take the last bytes.
	disk := f.h.opts.measureDisk()
	var admitted bool
	f.h.withClaims(func(q *claim.Queue) {
		admitted = q.Grow(&f.claim, disk, uint64(f.size), uint64(len(f.tail)))
	})
	if !admitted {
		return errFileFull
	}

	if f.file == nil {
		if f.file, err = os.CreateTemp(f.h.opts.TempDir, ".event-*"); err != nil {
			return err
		}
		_ = os.Remove(f.file.Name()) // so that not even kill -9 leaves it behind
	}

	n, err := f.file.WriteAt(f.tail, f.size)
	f.size, f.tail = f.size+int64(n), f.tail[:0]
	return err
}

func (f *overflowFile) close() {
	if f.file != nil {
		_ = f.file.Close()           // its content is not needed
		_ = os.Remove(f.file.Name()) // Windows keeps the name of an open file
	}

	f.h.withClaims(func(q *claim.Queue) { q.Release(&f.claim, f.h.clock()) })
	if f.holder != nil {
		f.hold(-f.held)
	}
	*f = overflowFile{h: f.h}
}

// measureDisk returns the space of the node's disk. If that is not known, there is plenty.
func (o *Options) measureDisk() limit.Disk {
	if o.Disk != nil {
		if d, ok := o.Disk(); ok {
			return d
		}
	}
	return limit.Disk{Free: 1 << 60}
}
