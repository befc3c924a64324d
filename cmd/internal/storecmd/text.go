package storecmd

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
	"github.com/ringfence/ringfence/transport/saved"
)

// textFile reads a file as saved.NewReader does, and unpacks one that is compressed with gzip. Its
// parser must check that the result is UTF-8.
type textFile struct {
	io.Reader
	file *os.File
	size int64
}

// openText refuses a pipe. Commands read a file twice, to check it first, and the second pass over
// a pipe would import nothing.
func openText(path string) (*textFile, error) {
	var file *os.File
	info, err := os.Stat(path)
	switch {
	case err != nil:
	case info.IsDir():
		err = errors.New("it is a directory; name a file")
	case !system.IsFile(info.Mode()):
		err = errors.New("it is not a regular file; save its content to one first")
	default:
		file, err = os.Open(path)
	}
	if e, ok := errors.AsType[*os.PathError](err); ok {
		err = e.Err
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", cli.Shown(path), err)
	}

	var content io.Reader = file
	var magic [2]byte
	_, _ = file.ReadAt(magic[:], 0) // Read repeats an error
	if magic == [2]byte{0x1f, 0x8b} {
		if content, err = gzip.NewReader(file); err != nil {
			file.Close()
			return nil, fmt.Errorf("cannot unpack %s: %w", cli.Shown(path), err)
		}
	}
	return &textFile{saved.NewReader(content), file, info.Size()}, nil
}

// Percent returns how much of the file has been read.
func (f *textFile) Percent() int {
	at, _ := f.file.Seek(0, io.SeekCurrent) // it is only shown as progress
	return int(100 * at / max(f.size, 1))
}

func (f *textFile) Close() error { return f.file.Close() }
