package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

func inUTF16(s string, order func(hi, lo byte) []byte) string {
	var b []byte
	for _, u := range utf16.Encode([]rune(s)) {
		b = append(b, order(byte(u>>8), byte(u))...)
	}
	return string(b)
}

func big(hi, lo byte) []byte    { return []byte{hi, lo} }
func little(hi, lo byte) []byte { return []byte{lo, hi} }

// TestArgumentFiles checks that a file means the same in every encoding that names itself.
func TestArgumentFiles(t *testing.T) {
	const want = `{"name":"Zoë","n":1234567890123456789}`
	for name, saved := range map[string]string{
		"plain":                           want,
		"with a last line end":            want + "\r\n",
		"with a byte-order mark":          "\ufeff" + want,
		"UTF-16, little":                  inUTF16("\ufeff"+want, little),
		"UTF-16, big":                     inUTF16("\ufeff"+want, big),
		"UTF-16 with lines, as by editor": inUTF16("\ufeff"+want+"\r\n", little),
	} {
		file := filepath.Join(t.TempDir(), "arg.json")
		if err := os.WriteFile(file, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadArgument("@"+file, nil); err != nil || string(got) != want {
			t.Errorf("%s, from a file: %s, %v", name, got, err)
		}
		if got, err := ReadArgument("-", strings.NewReader(saved)); err != nil ||
			string(got) != want {
			t.Errorf("%s, from standard input: %s, %v", name, got, err)
		}
	}
}

// TestSavedFiles checks that files saved by editors and spreadsheets are read, or refused with the
// reason.
func TestSavedFiles(t *testing.T) {
	const sample = "{\n  \"due\": \"2026-03-01\",\n  \"name\": \"J\u00f6rg\",\n  \"total\": 12.50\n}\n"
	change := func(from, to string) string { return strings.Replace(sample, from, to, 1) }
	for name, c := range map[string]struct{ saved, refused string }{
		"Windows line ends": {strings.ReplaceAll(sample, "\n", "\r\n"), ""},
		"old Mac line ends": {strings.ReplaceAll(sample, "\n", "\r"), ""},
		"Windows-1252": {change("\u00f6", "\xf6"),
			"line 3, character 13 has the byte 0xf6; save it as UTF-8"},
		"a decimal comma": {change("12.50", "12,50"),
			"line 4, character 15: invalid character '5' looking for beginning of object key string"},
		"a comma at the end": {change("12.50", "12.50,"),
			"line 5, character 1: invalid character '}' looking for beginning of object key string"},
		"a comment":           {"// exported\n" + sample, "line 1, character 1: invalid character '/'"},
		"a block of Markdown": {"```json\n" + sample + "```\n", "line 1, character 1"},
		"no number":           {change("12.50", "NaN"), "line 4, character 12"},
		"an infinite number":  {change("12.50", "-Infinity"), "line 4, character 13"},
		"quotes of print": {change(`"2026-03-01"`, "\u201e2026-03-01\u201c"),
			"line 2, character 10: invalid character '\u201e'"},
		"UTF-16 without a mark, little": {inUTF16(sample, little), "save it as UTF-8"},
		"UTF-16 without a mark, big":    {inUTF16(sample, big), "save it as UTF-8"},
		"UTF-16 with half of a character": {inUTF16("\ufeff{\"a\":\"b", little) + "\x00\xd8" +
			inUTF16("c\"}", little), "has a damaged character: character 8; save it as UTF-8"},
		"UTF-16 with half of its last character": {inUTF16("\ufeff"+sample, little) + " ",
			"has a damaged character"},
		"the end is cut off": {sample[:30], "unexpected end of JSON input"},
		"text without quotes": {"exported on Monday",
			"is not JSON: character 1: invalid character 'e' looking for beginning of value"},
		"an empty spreadsheet": {"\ufeff\r\n", "is empty"},
	} {
		got, err := ReadArgument("-", strings.NewReader(c.saved))
		if c.refused == "" && (err != nil || string(got) != strings.TrimSpace(c.saved)) {
			t.Errorf("%s: %s, %v", name, got, err)
		}
		if c.refused != "" && (err == nil || !strings.Contains(err.Error(), c.refused) ||
			len(err.Error()) > 250) {
			t.Errorf("%s: %v, want %q", name, err, c.refused)
		}
	}
}

func TestArgumentsAsTyped(t *testing.T) {
	for in, want := range map[string]string{"5": "5", " -5": "-5", "+5": "5", `"a"`: `"a"`,
		"\ufeff5": "5", "5.0": "5.0", "null": "null"} {
		if got, err := ReadArgument(in, nil); err != nil || string(got) != want {
			t.Errorf("%q: %s, %v", in, got, err)
		}
	}
	for in, want := range map[string][]string{
		"":                               {"empty", "leave it out"},
		"text":                           {"not JSON", `'"text"'`},
		"it's":                           {`'"it'\''s"'`},
		"{a:1}":                          {"character 2", "double quotes", "@FILE"},
		`{"a":1,}`:                       {"character 8"},
		"{\n  \"a\": 1,\n  'b': 2\n}":    {"line 3, character 3"},
		"{“a”:1}":                        {"character 2", "'“'"},
		"{\"a\":\n\"caf\xe9\"}":          {"line 2, character 5", "0xe9", "save it as UTF-8"},
		"1 2":                            {"character 3"},
		"@":                              {"@ needs the name of a file"},
		"@" + t.TempDir() + "/none.json": {"none.json"},
	} {
		_, err := ReadArgument(in, nil)
		for _, part := range want {
			if err == nil || !strings.Contains(err.Error(), part) {
				t.Errorf("%q: %v; want %q in it", in, err, part)
			}
		}
	}
}

func TestTerminal(t *testing.T) {
	var b strings.Builder
	w := Terminal{&b}
	for in, want := range map[string]string{
		"Zoë\t1\n":                    "Zoë\t1\n",
		"\x1b[31mred\x1b[0m\r":        `\u001b[31mred\u001b[0m\u000d`,
		"a\u202etxt.exe\u0085\xff":    `a\u202etxt.exe\u0085\xff`,
		"{\"k\":\"\u0085\x7f\"}":      `{"k":"\u0085\u007f"}`,
		"one piece of \u2028 text":    `one piece of \u2028 text`,
		"👩‍👩‍👧 joined by a character": "👩‍👩‍👧 joined by a character",
	} {
		b.Reset()
		if n, err := w.Write([]byte(in)); n != len(in) || err != nil || b.String() != want {
			t.Errorf("%q: %q, %d, %v", in, b.String(), n, err)
		}
	}
}
