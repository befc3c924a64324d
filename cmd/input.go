package cmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	xunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"github.com/ringfence/ringfence/transport"
)

// readArgument returns the JSON of a call's argument: as it was typed, from a file for @FILE, or
// from standard input for "-".
func readArgument(arg string, stdin io.Reader) ([]byte, error) {
	from, r := "the argument", io.Reader(nil)
	switch file, isFile := strings.CutPrefix(arg, "@"); {
	case arg == "-":
		from, r = "standard input", stdin
	case isFile && file == "":
		return nil, errors.New("@ needs the name of a file, such as @settings.json")
	case isFile:
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		from, r = file, f
	}
	text := []byte(arg)
	if r != nil {
		var err error
		if text, err = io.ReadAll(io.LimitReader(r, transport.MaxCallBody+1)); err != nil {
			return nil, fmt.Errorf("%s: %w", from, err)
		}
		if len(text) > transport.MaxCallBody {
			return nil, fmt.Errorf("%s is too large: an argument has %d MiB at most", from,
				transport.MaxCallBody>>20)
		}
	}
	text, err := toUTF8(text)
	if err == nil {
		text, err = checkJSON(text, r == nil)
	}
	if err != nil {
		return nil, fmt.Errorf("%s %w", from, err)
	}
	return text, nil
}

// toUTF8 decodes text in the encodings in which editors save it. A byte-order mark names the
// encoding. JSON in UTF-16 without such a mark is found by its zero bytes, because its first
// character is ASCII. Other encodings are refused, because they cannot be told apart, and a guess
// would store wrong letters.
func toUTF8(b []byte) ([]byte, error) {
	wide := encoding.Encoding(nil)
	switch {
	case bytes.HasPrefix(b, []byte("\xef\xbb\xbf")):
		b = b[3:]
	case bytes.HasPrefix(b, []byte{0xff, 0xfe, 0, 0}), bytes.HasPrefix(b, []byte{0, 0, 0xfe, 0xff}):
		wide = utf32.UTF32(utf32.BigEndian, utf32.UseBOM)
	case bytes.HasPrefix(b, []byte("\xff\xfe")), bytes.HasPrefix(b, []byte("\xfe\xff")),
		len(b) > 1 && b[0] == 0 && b[1] != 0:
		wide = xunicode.UTF16(xunicode.BigEndian, xunicode.UseBOM)
	case len(b) > 1 && b[0] != 0 && b[1] == 0:
		wide = xunicode.UTF16(xunicode.LittleEndian, xunicode.IgnoreBOM)
	}
	if wide != nil {
		b, err := wide.NewDecoder().Bytes(b)
		// The decoder writes U+FFFD for what it cannot read, such as half of a character.
		if at := bytes.IndexRune(b, utf8.RuneError); err == nil && at >= 0 {
			err = fmt.Errorf("has a damaged character: %s; save it as UTF-8", position(b, at))
		}
		return b, err
	}
	for i := 0; i < len(b); {
		r, n := utf8.DecodeRune(b[i:])
		if r == utf8.RuneError && n == 1 {
			return nil, fmt.Errorf("is not in UTF-8: %s has the byte %#x; save it as UTF-8",
				position(b, i), b[i])
		}
		i += n
	}
	return b, nil
}

// checkJSON returns text without the spaces around it if it is one JSON value. Otherwise the error
// says where it is wrong, and what would be right. typed says that the text comes from the command
// line.
func checkJSON(text []byte, typed bool) ([]byte, error) {
	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		return nil, errors.New("is empty: leave it out for a method without one")
	}
	if n, ok := bytes.CutPrefix(text, []byte("+")); ok && json.Valid(n) &&
		unicode.IsDigit(rune(n[0])) {
		return n, nil
	}
	var v json.RawMessage
	err := json.Unmarshal(text, &v)
	if err == nil {
		return text, nil
	}
	bad, ok := errors.AsType[*json.SyntaxError](err)
	if !ok {
		return nil, fmt.Errorf("is not JSON: %w", err)
	}
	at := max(int(bad.Offset)-1, 0)
	return nil, fmt.Errorf("is not JSON: %s: %s%s", position(text, at),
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
		return "; a string needs double quotes within the shell's: " + shellQuote(string(quoted))
	}
	return ""
}

// shellQuote quotes s so that a POSIX shell reads it as one word.
func shellQuote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
