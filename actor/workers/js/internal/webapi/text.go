package webapi

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// wellFormed replaces each half of a surrogate pair, which is three bytes of WTF-8, by one U+FFFD.
func wellFormed(s string) string {
	if strings.IndexByte(s, 0xed) < 0 {
		return s
	}
	b := []byte(s)
	for i := 0; i+2 < len(b); i++ {
		if b[i] == 0xed && b[i+1] >= 0xa0 {
			copy(b[i:], "\ufffd")
		}
	}
	return string(b)
}

// textOf decodes UTF-8. What is invalid becomes as many U+FFFD as the Encoding Standard says, which
// neither a conversion to runes nor strings.ToValidUTF8 gives.
func textOf(b []byte) string {
	if !utf8.Valid(b) {
		b, _ = unicode.UTF8.NewDecoder().Bytes(b) // it replaces, and never fails
	}
	return string(b)
}

func decodeText(a engine.Args) (any, error) {
	b := a.Bytes(0)
	if !a.Bool(1) {
		b = bytes.TrimPrefix(b, []byte("\ufeff"))
	}
	if a.Bool(2) && !utf8.Valid(b) {
		return nil, nil
	}
	return textOf(b), nil
}

// openCharacter(bytes) returns how many of the last bytes begin a character that more can complete.
func openCharacter(a engine.Args) (any, error) {
	b := a.Bytes(0)
	for n := 1; n <= min(len(b), utf8.UTFMax-1); n++ {
		if !utf8.FullRune(b[len(b)-n:]) {
			return n, nil
		}
	}
	return 0, nil
}
