package saved

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// ErrEmpty means that a text has nothing but spaces.
var ErrEmpty = errors.New("is empty")

// ReadJSON returns the one JSON value in b, without a byte-order mark or surrounding spaces. b must
// be UTF-8, so pass a file through ToUTF8 first. All JSON input goes through ReadJSON or its parts,
// so that errors name the same causes everywhere.
func ReadJSON(b []byte) ([]byte, error) {
	b = bytes.TrimPrefix(b, []byte("\ufeff"))
	if isWide(b) {
		return nil, ErrWide
	}
	if err := CheckUTF8(b); err != nil {
		return nil, err
	}

	switch value := bytes.TrimSpace(b); {
	case len(value) == 0:
		return nil, ErrEmpty
	case json.Valid(value):
		return value, nil
	}
	// Spaces at the beginning count for the position.
	return nil, CheckJSON(bytes.TrimRightFunc(b, unicode.IsSpace))
}

// CheckJSON returns nil if text is one JSON value. Otherwise the error says where it is wrong.
func CheckJSON(text []byte) error {
	err := json.Unmarshal(text, new(json.RawMessage))
	if err == nil {
		return nil
	}
	bad, ok := errors.AsType[*json.SyntaxError](err)
	if !ok || len(text) == 0 {
		return fmt.Errorf("is not JSON: %w", err)
	}
	at := max(int(bad.Offset)-1, 0)
	cause := strings.TrimPrefix(bad.Error(), "json: ")
	if r, size := utf8.DecodeRune(text[at:]); size > 1 { // encoding/json shows only its first byte
		cause = strings.Replace(cause, strconv.QuoteRune(rune(text[at])), strconv.QuoteRune(r), 1)
	}
	return fmt.Errorf("is not JSON: %s: %s", position(text, at), cause)
}

// position returns line and column of a place, as editors count them.
func position(b []byte, at int) string {
	before := b[:min(at, len(b))]
	line := bytes.Count(before, []byte("\n")) + 1
	column := utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:]) + 1
	if !bytes.Contains(b, []byte("\n")) {
		return fmt.Sprintf("character %d", column)
	}
	return fmt.Sprintf("line %d, character %d", line, column)
}
