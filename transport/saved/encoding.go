package saved

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// ErrDamaged means that text in UTF-16 or UTF-32 has something that is no character.
var ErrDamaged = errors.New("has a damaged character")

// NewReader returns the text of r without its byte-order mark, and converts UTF-16 and UTF-32 to
// UTF-8. A byte-order mark names the encoding. JSON in UTF-16 without one is found by its zero
// bytes, because its first character is ASCII. Any other text is passed on as it is: see CheckUTF8.
func NewReader(r io.Reader) io.Reader {
	in := bufio.NewReaderSize(r, 64<<10)
	head, err := in.Peek(4)
	if err != nil && err != io.EOF { // bufio reports an error only once
		return failedReader{err}
	}

	for _, e := range []struct {
		mark  string
		unit  int
		order binary.ByteOrder
	}{
		{"\xef\xbb\xbf", 1, nil},
		{"\xff\xfe\x00\x00", 4, binary.LittleEndian},
		{"\x00\x00\xfe\xff", 4, binary.BigEndian},
		{"\xff\xfe", 2, binary.LittleEndian},
		{"\xfe\xff", 2, binary.BigEndian},
	} {
		if bytes.HasPrefix(head, []byte(e.mark)) {
			_, _ = in.Discard(len(e.mark))
			if e.unit == 1 {
				return in
			}
			return &wideReader{in: in, unit: e.unit, order: e.order}
		}
	}
	switch {
	case len(head) < 2 || (head[0] == 0) == (head[1] == 0):
		return in
	case head[0] == 0:
		return &wideReader{in: in, unit: 2, order: binary.BigEndian}
	}
	return &wideReader{in: in, unit: 2, order: binary.LittleEndian}
}

// failedReader is a text whose encoding could not be read.
type failedReader struct{ err error }

func (r failedReader) Read([]byte) (int, error) { return 0, r.err }

// wideReader converts UTF-16 or UTF-32. The decoders of golang.org/x/text would write U+FFFD for
// what they cannot read, which cannot be told from a U+FFFD in the data.
type wideReader struct {
	in    *bufio.Reader
	unit  int // bytes
	order binary.ByteOrder
	out   bytes.Buffer
	err   error
}

func (w *wideReader) Read(b []byte) (int, error) {
	// Wait for input only if there is nothing to return: it may come from a pipe.
	for w.err == nil && w.out.Len() < len(b) && (w.out.Len() == 0 || w.in.Buffered() >= 4) {
		var r rune
		if r, w.err = w.character(); w.err == nil {
			w.out.WriteRune(r)
		}
	}
	if w.out.Len() == 0 {
		return 0, w.err
	}
	return w.out.Read(b)
}

func (w *wideReader) character() (rune, error) {
	r, err := w.next()
	if err == nil && w.unit == 2 && utf16.IsSurrogate(r) {
		var low rune
		if low, err = w.next(); err != nil && err != io.EOF {
			return 0, err
		}
		if r = utf16.DecodeRune(r, low); r == utf8.RuneError {
			return 0, ErrDamaged
		}
	}
	if err == nil && !utf8.ValidRune(r) {
		err = ErrDamaged
	}
	return r, err
}

// next reads one unit.
func (w *wideReader) next() (r rune, _ error) {
	b, err := w.in.Peek(w.unit)
	switch {
	case err == io.EOF && len(b) > 0:
		return 0, ErrDamaged
	case err != nil:
		return 0, err
	case w.unit == 2:
		r = rune(w.order.Uint16(b))
	default:
		r = rune(w.order.Uint32(b))
	}
	_, err = w.in.Discard(w.unit)
	return r, err
}

// CheckUTF8 returns an error unless b is UTF-8. Other encodings of one byte are refused, because
// they cannot be told apart, and a guess would store wrong letters.
func CheckUTF8(b []byte) error {
	if utf8.Valid(b) {
		return nil
	}
	for i := 0; ; {
		r, n := utf8.DecodeRune(b[i:])
		if r == utf8.RuneError && n == 1 {
			return fmt.Errorf("is not in UTF-8: %s has the byte %#x; save it as UTF-8",
				position(b, i), b[i])
		}
		i += n
	}
}

// ToUTF8 converts a whole text as NewReader does, and checks it.
func ToUTF8(b []byte) ([]byte, error) {
	b, err := io.ReadAll(NewReader(bytes.NewReader(b)))
	if err != nil {
		return nil, fmt.Errorf("%w: %s; save it as UTF-8", err, position(b, len(b)))
	}
	return b, CheckUTF8(b)
}
