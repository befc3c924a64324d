package exportfile

import (
	"cmp"
	"compress/gzip"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"golang.org/x/text/encoding/unicode"

	"github.com/ringfence/ringfence/node/ops"
)

const plain = `{"object":"Map/größe😀","storage":[{"key":"a","value":"�"}]}
{"object":"Map/b","next":"c","storage":[{"key":"a","value":1}]}
{"object":"Map/b","part":true,"storage":[{"key":"c","value":2}]}
`

// read returns the lines of the objects. It gets the text one byte at a time, as from a slow pipe.
func read(text string) (string, Summary, error) {
	r := NewReader(iotest.OneByteReader(strings.NewReader(text)))
	r.Thorough = true
	var out strings.Builder
	for l, err := range r.Lines() {
		if err != nil {
			return out.String(), r.Summary, err
		}
		fmt.Fprintf(&out, "%s\n", l.JSON)
	}
	return out.String(), r.Summary, nil
}

func seal(t testing.TB, text string) string {
	var b strings.Builder
	w := NewWriter(&b, "1.2.3", time.Time{})
	for line := range strings.Lines(text) {
		l, err := ops.ParseLine(0, []byte(strings.TrimSpace(line)))
		if err = cmp.Or(err, w.Write(l)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.End(Gaps{}); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func zipped(text string) string {
	var b strings.Builder
	w := gzip.NewWriter(&b)
	_, _ = io.WriteString(w, text) // a Builder never fails
	_ = w.Close()
	return b.String()
}

func wide(text string, order unicode.Endianness, mark unicode.BOMPolicy) string {
	out, _ := unicode.UTF16(order, mark).NewEncoder().String(text) // the text is valid
	return out
}

// forms returns a text as people save it.
func forms(text string) map[string]string {
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	return map[string]string{
		"as written":         text,
		"no last line end":   strings.TrimSpace(text),
		"blank lines":        "\n" + strings.ReplaceAll(text, "\n", " \n\n"),
		"byte-order mark":    "\ufeff" + text,
		"CRLF":               crlf,
		"CR":                 strings.ReplaceAll(text, "\n", "\r"),
		"UTF-16":             wide(crlf, unicode.LittleEndian, unicode.UseBOM),
		"UTF-16, big endian": wide(text, unicode.BigEndian, unicode.UseBOM),
		"gzip":               zipped(text),
		"gzip twice":         zipped(zipped(text)),
		"gzip of UTF-16":     zipped(wide(crlf, unicode.LittleEndian, unicode.UseBOM)),
	}
}

func TestReadsWhatPeopleSave(t *testing.T) {
	for sealed, text := range map[bool]string{false: plain, true: seal(t, plain)} {
		for name, saved := range forms(text) {
			got, s, err := read(saved)
			want := Summary{Objects: 2, Sealed: sealed, Plain: !sealed, Time: s.Time}
			if got != plain || s != want || s.Time.IsZero() == sealed || err != nil {
				t.Errorf("%s: %+v, %v:\n%s", name, s, err, got)
			}
		}
	}
	if got, _, err := read(seal(t, plain) + "\ufeff" + seal(t, "") + seal(t,
		plain)); got != plain+plain ||
		err != nil {
		t.Errorf("joined files: %v:\n%s", err, got)
	}
}

// TestSealFindsEveryFault cuts a sealed export at each byte, and changes each byte. The file is
// refused, or its objects are the same.
func TestSealFindsEveryFault(t *testing.T) {
	all := forms(seal(t, plain))
	for _, name := range []string{"as written", "UTF-16", "gzip"} {
		whole := all[name]
		for i := range len(whole) {
			changed := []byte(whole)
			changed[i] ^= 1
			for fault, text := range map[string]string{"cut": whole[:i],
				"changed": string(changed)} {
				got, _, err := read(text)
				if err == nil && got != plain || err != nil && !strings.Contains(err.Error(),
					"line") {
					t.Fatalf("%s, %s at byte %d: %v:\n%s", name, fault, i, err, got)
				}
			}
		}
	}
}

func TestErrorsNameCauseAndLine(t *testing.T) {
	lines, sealed := slices.Collect(strings.Lines(plain)), slices.Collect(strings.Lines(seal(t,
		plain)))
	join := func(parts ...[]string) string { return strings.Join(slices.Concat(parts...), "") }
	for _, c := range [][2]string{
		{"", "the file is empty"},
		{"\ufeff\r\n", "the file is empty"},
		{zipped(""), "the file is empty"},
		{plain[:len(plain)-9], "the file is truncated in line 3"},
		{join(lines[:2]), `"Map/b" is not complete after line 2`},
		{lines[1] + lines[0], `"Map/b" is not complete after line 1`},
		{lines[0] + lines[2], "line 2 continues object"},
		{lines[0][:30] + "\n" + lines[1], "line 1 is truncated"},
		{lines[0] + "\x00\x00\x00\x00", "line 2 is not part of an export: it contains NUL bytes"},
		{strings.ReplaceAll(plain, "ö", "\xf6"), "line 1 is not in UTF-8"},
		{strings.ReplaceAll(plain, "ö", `\ud800`), "its text is not UTF-8"},
		{lines[0] + `{"object":"Map/a","storage":[],}`, "line 2 is not JSON: character 32"},
		{`{"object":"Map/a","storage":[],"more":1}`, `line 1 is not part of an export`},
		{`{"name":"ada"}`, `no field "object"`},
		{"{\n  \"object\": \"Map/a\"\n}\n", "jq -c ."},
		{"[" + lines[0] + "]", "not a list"},
		{"object,value\n", "want an object in { }"},
		{"PK\x03\x04…", "zip archive"},
		{"SQLite format 3\x00", "SQLite database"},
		{"a" + strings.Repeat("\x01", 256) + "ustar\x00", "tar archive"},
		{zipped(plain)[:40], "the gzip file is truncated at line 1"},
		{forms(plain)["UTF-16"][:201], "line 2 has a damaged character"},
		{wide(plain, unicode.LittleEndian, unicode.IgnoreBOM), "save it as UTF-8"},
		{join(sealed[:4]), "the export is truncated after line 4"},
		{join(sealed[:2], sealed), "the export is truncated after line 2"},
		{join(sealed[1:]), "line 4 ends an export whose first line is missing"},
		{join(sealed[:1], sealed[2:]), "has 2 objects in 3 lines, but it has 1 in 2"},
		{strings.Replace(join(sealed), `"value":1`, `"value":7`, 1), "the checksum in line 5"},
		{strings.Replace(join(sealed), `"format":1`, `"format":2`, 1),
			`version that wrote it, "1.2.3"`},
	} {
		if _, _, err := read(c[0]); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%q: got %v, want %q", c[0], err, c[1])
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, text := range forms(seal(f, plain)) {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got, _, err := read(text); err == nil && got != "" {
			if again, _, err := read(seal(t, got)); again != got || err != nil {
				t.Errorf("%q is read as %q, and then as %q: %v", text, got, again, err)
			}
		}
	})
}
