package saved

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

var (
	// ErrDamaged means that UTF-16 text contains half a character.
	ErrDamaged = errors.New("has a damaged character")
	// ErrWide means that a text begins like UTF-32, or like UTF-16 without a byte-order mark.
	ErrWide = errors.New("is not in UTF-8: it has zero bytes; save it as UTF-8")
)

// NewReader returns the text of r without its byte-order mark, and converts UTF-16 to UTF-8 if the
// mark names it. Other text is passed on unchanged, unless it causes ErrWide: see CheckUTF8.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(bufio.NewReaderSize(r, 64<<10),
		&strict{Transformer: unicode.BOMOverride(transform.Nop)})
}

// strict refuses decoded text that is valid UTF-8, but not what its author wrote.
type strict struct {
	transform.Transformer
	begun       bool
	replacement []byte // U+FFFD as the source would spell it; nil unless that is UTF-16
}

// replacements has U+FFFD in UTF-16, by byte-order mark.
var replacements = map[string][]byte{"\xff\xfe": {0xfd, 0xff}, "\xfe\xff": {0xff, 0xfd}}

func (s *strict) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	if !s.begun && len(src) < 4 && !atEOF {
		return 0, 0, transform.ErrShortSrc
	}
	nDst, nSrc, err = s.Transformer.Transform(dst, src, atEOF)

	if !s.begun {
		if isWide(dst[:nDst]) {
			return 0, 0, ErrWide
		}
		s.begun = true
		if IsUTF16(src) {
			s.replacement = replacements[string(src[:2])]
			src = src[2:]
		}
	}
	if s.replacement == nil {
		return nDst, nSrc, err
	}

	// The decoder writes U+FFFD for damage, but exported data may contain that character too.
	for i, r := range string(dst[:nDst]) {
		if r == utf8.RuneError && !bytes.HasPrefix(src, s.replacement) {
			return i, nSrc, ErrDamaged
		}
		src = src[2*utf16.RuneLen(r):]
	}
	return nDst, nSrc, err
}

// IsUTF16 reports whether b begins with a byte-order mark of UTF-16.
func IsUTF16(b []byte) bool { return replacements[string(b[:min(2, len(b))])] != nil }

// isWide looks only at the start, because a later zero byte can be data, as in an SQL string.
func isWide(text []byte) bool { return bytes.IndexByte(text[:min(2, len(text))], 0) >= 0 }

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
	if errors.Is(err, ErrDamaged) {
		err = fmt.Errorf("%w: %s; save it as UTF-8", err, position(b, len(b)))
	}
	if err != nil {
		return nil, err
	}
	return b, CheckUTF8(b)
}
