package saved

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// ErrEmpty means that a text has nothing but spaces.
var ErrEmpty = errors.New("is empty")

// ReadJSON returns the one JSON value in b, in UTF-8 and without the spaces around it. Every way by
// which JSON comes in uses it or its parts, so that all accept the same and name the same causes.
// typed is as for CheckJSON.
func ReadJSON(b []byte, typed bool) ([]byte, error) {
	if len(b) == 0 {
		return nil, ErrEmpty
	}
	if json.Valid(b) && utf8.Valid(b) { // true for nearly all texts
		return bytes.TrimSpace(b), nil
	}
	b, err := ToUTF8(b)
	if err != nil {
		return nil, err
	}
	switch value := bytes.TrimSpace(b); {
	case len(value) == 0:
		return nil, ErrEmpty
	case json.Valid(value):
		return value, nil
	}
	// Spaces at the beginning count for the position.
	return nil, CheckJSON(bytes.TrimRightFunc(b, unicode.IsSpace), typed)
}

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
	cause := strings.TrimPrefix(bad.Error(), "json: ")
	if r, size := utf8.DecodeRune(text[at:]); size > 1 { // encoding/json shows only its first byte
		cause = strings.Replace(cause, strconv.QuoteRune(rune(text[at])), strconv.QuoteRune(r), 1)
	}
	return fmt.Errorf("is not JSON: %s: %s%s", position(text, at), cause, advice(text, at, typed))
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
	value := bytes.TrimSpace(text)
	nested := bytes.IndexAny(value, "{[") == 0
	cut := json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage)) == io.ErrUnexpectedEOF
	switch {
	case cut && (nested || value[0] == '"'):
		return "; it is cut off, or a closing bracket or quote is missing"
	case strings.ContainsRune("“”„‟‘’«»", r):
		return "; this is a typographic quotation mark, and JSON needs \""
	case r == '\'':
		return "; JSON wants double quotes"
	case (!typed || nested) && (r == '/' || r == '#'):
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
	case foreignWord.MatchString(rest):
		return "; JSON has only the words true, false and null"
	case nested && typed && bytes.IndexByte(text, '"') < 0:
		return "; names and strings need double quotes. Some shells remove them: " +
			"write the JSON to a file, and pass @FILE"
	case nested:
		if bareWord.Match(text[max(0, at-100) : at+1]) {
			return "; names and strings need double quotes"
		}
	case len(value) == 0 || value[0] == '"' || unicode.IsDigit(rune(value[0])) || value[0] == '-':
	case typed:
		quoted, _ := json.Marshal(string(value)) // a string always has a JSON form
		return "; a string needs double quotes inside the " +
			"shell's quotes: " + ShellQuote(string(quoted))
	case formField.Match(value):
		return "; this is a form, and JSON looks like {\"name\": \"value\"}"
	case unicode.IsLetter(rune(value[0])):
		return "; a string needs double quotes"
	}
	return ""
}

var (
	foreignWord = regexp.MustCompile(`^(True|False|None|TRUE|FALSE|NULL|Null|undefined)\b`)
	bareWord    = regexp.MustCompile(`[{\[,:]\s*[A-Za-z]+$`)
	formField   = regexp.MustCompile(`^\w+=[^=]`)
)

// ShellQuote quotes s so that a POSIX shell reads it as one word.
func ShellQuote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
