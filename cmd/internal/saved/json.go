package saved

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// CheckJSON returns nil if text is one JSON value. Otherwise the error says where it is wrong, and
// what would be right. typed says that the text comes from the command line.
func CheckJSON(text []byte, typed bool) error {
	err := json.Unmarshal(text, new(json.RawMessage))
	if err == nil {
		return nil
	}
	bad, ok := errors.AsType[*json.SyntaxError](err)
	if !ok || len(text) == 0 {
		return fmt.Errorf("is not JSON: %w", err)
	}
	at := max(int(bad.Offset)-1, 0)
	return fmt.Errorf("is not JSON: %s: %s%s", position(text, at),
		strings.TrimPrefix(bad.Error(), "json: "), advice(text, at, typed))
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

// advice says how to correct the mistake at a place of text, or returns "" if that is not known.
func advice(text []byte, at int, typed bool) string {
	at = min(at, len(text)-1)
	before, rest := bytes.TrimRightFunc(text[:at], unicode.IsSpace), string(text[at:])
	r, _ := utf8.DecodeRuneInString(rest)
	comma := bytes.HasSuffix(before, []byte(","))
	switch {
	case strings.ContainsRune("“”„‟‘’«»", r):
		return "; this is a quotation mark of print, and JSON wants \""
	case r == '\'':
		return "; JSON wants double quotes"
	case !typed && (r == '/' || r == '#'):
		return "; JSON has no comments"
	case strings.HasPrefix(rest, "```"):
		return "; remove the lines with ```"
	case comma && (r == '}' || r == ']'):
		return "; remove the comma before it"
	case comma && len(before) > 1 && unicode.IsDigit(rune(before[len(before)-2])) &&
		unicode.IsDigit(r):
		return "; numbers have a decimal point, not a comma"
	case strings.HasPrefix(rest, "NaN") || strings.HasPrefix(rest, "Inf"):
		return "; JSON has no such number: write null, or text in double quotes"
	case text[0] == '{' || text[0] == '[':
		if typed && bytes.IndexByte(text, '"') < 0 {
			return "; names and strings need double quotes. Some shells take them away: " +
				"write the JSON into a file, and give @FILE"
		}
	case typed && text[0] != '"' && !unicode.IsDigit(rune(text[0])) && text[0] != '-':
		quoted, _ := json.Marshal(string(text)) // a string always has a JSON form
		return "; a string needs double quotes within the shell's: " + ShellQuote(string(quoted))
	}
	return ""
}

// ShellQuote quotes s so that a POSIX shell reads it as one word.
func ShellQuote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
