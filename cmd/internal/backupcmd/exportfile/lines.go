package exportfile

import (
	"bufio"
	"bytes"
	"compress/flate"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/saved"
)

// maxLine leaves room for the rest of the request that carries a line.
const maxLine = transport.MaxCallBody - 64<<10

// otherKinds are the first bytes of files that people may take for an export.
var otherKinds = []struct{ magic, advice string }{
	{"PK\x03\x04", "a zip archive; unpack it first"},
	{"\x28\xb5\x2f\xfd", "compressed with zstd; unpack it first"},
	{"\xfd7zX", "compressed with xz; unpack it first"},
	{"BZh", "compressed with bzip2; unpack it first"},
	{"7z\xbc\xaf", "a 7z archive; unpack it first"},
	{"SQLi", "an SQLite database; use import --db FILE CLASS/KEY"},
}

// lineReader splits a file into lines of UTF-8.
type lineReader struct {
	scanner *bufio.Scanner
	number  int  // of the last line
	open    bool // the last line had no line end
	scanned int  // bytes of the next line that have no line end
	afterCR bool
}

// zipDepth bounds the layers of gzip. People compress a compressed file again, but a file can also
// unpack to itself.
const zipDepth = 3

func newLineReader(r io.Reader, depth int) (*lineReader, error) {
	in := bufio.NewReader(&stickyError{r: r})
	head, _ := in.Peek(4) // the next read returns the error
	for _, kind := range otherKinds {
		if bytes.HasPrefix(head, []byte(kind.magic)) {
			return nil, fmt.Errorf("line 1 is not part of an export: the file is %s", kind.advice)
		}
	}
	if bytes.HasPrefix(head, []byte{0x1f, 0x8b}) && depth < zipDepth {
		unzipped, err := gzip.NewReader(in)
		if err != nil {
			return nil, readError(1, err)
		}
		return newLineReader(unzipped, depth+1)
	}
	l := &lineReader{scanner: bufio.NewScanner(saved.NewReader(in))}
	l.scanner.Buffer(make([]byte, 0, 64<<10), maxLine)
	l.scanner.Split(l.split)
	return l, nil
}

// stickyError repeats the error of a reader. A bufio.Reader forgets one that Peek has met.
type stickyError struct {
	r   io.Reader
	err error
}

func (s *stickyError) Read(b []byte) (n int, _ error) {
	if s.err == nil {
		n, s.err = s.r.Read(b)
	}
	return n, s.err
}

// split ends a line at LF, CRLF or CR. JSON has none of them within a string.
func (l *lineReader) split(data []byte, atEOF bool) (advance int, line []byte, _ error) {
	skip := 0
	if l.afterCR && len(data) > 0 && data[0] == '\n' {
		skip = 1
	}
	from := max(skip, l.scanned)
	i := bytes.IndexAny(data[from:], "\r\n")
	switch {
	case i >= 0:
		l.scanned, l.afterCR = 0, data[from+i] == '\r'
		return from + i + 1, data[skip : from+i], nil
	case atEOF && len(data) > skip:
		l.scanned, l.open = 0, true
		return len(data), data[skip:], nil
	}
	l.scanned = len(data)
	return 0, nil, nil
}

// next returns the next line that is not blank, or io.EOF. The caller owns it.
func (l *lineReader) next() ([]byte, error) {
	for l.scanner.Scan() {
		if l.open && l.scanner.Err() != nil { // the error has cut this line
			break
		}
		l.number++
		// Files that were joined have a byte-order mark each.
		line := bytes.TrimSpace(bytes.TrimPrefix(l.scanner.Bytes(), []byte("\ufeff")))
		if len(line) > 0 {
			return bytes.Clone(line), nil
		}
	}
	if err := l.scanner.Err(); err != nil {
		return nil, readError(l.number+1, err)
	}
	return nil, io.EOF
}

func readError(line int, err error) error {
	_, corrupt := errors.AsType[flate.CorruptInputError](err)
	switch {
	case errors.Is(err, bufio.ErrTooLong):
		return fmt.Errorf("line %d is not part of an export: it has %d MiB or more", line,
			transport.MaxCallBody>>20)
	case errors.Is(err, saved.ErrDamaged):
		return fmt.Errorf("line %d %w: the UTF-16 file is truncated or damaged%s", line, err,
			useAnother)
	case errors.Is(err, saved.ErrWide):
		return fmt.Errorf("line %d %w", line, err)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("the gzip file is truncated at line %d%s", line, useAnother)
	case corrupt, errors.Is(err, gzip.ErrChecksum), errors.Is(err, gzip.ErrHeader):
		return fmt.Errorf("the gzip file is damaged at line %d or before: %w%s", line, err,
			useAnother)
	}
	return fmt.Errorf("cannot read line %d: %w", line, err)
}

const useAnother = "; copy it again, or use another export"
