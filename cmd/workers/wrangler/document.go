package wrangler

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tailscale/hujson"

	"github.com/ringfence/ringfence/transport/saved"
)

// document is a file of JSON or TOML. It keeps the first mistake that its readers find, so that
// they need not check each value.
type document struct {
	name string // as messages show it
	text []byte
	root *value
	err  error

	isMadeUp bool // see ReadForm
}

// value is a value of a document with its place. A nil *value is one that is not set.
type value struct {
	doc  *document
	path string // such as assets.directory
	key  string // in its table
	at   int    // the offset of its key, or else of itself
	is   any    // nil, bool, json.Number, string, list or table
}

type (
	list  []*value
	table []*value // in the order of the file
)

// maxDepth bounds the nesting of a document, because the parsers recurse.
const maxDepth = 1000

// readText returns a file as UTF-8, without a byte-order mark.
func readText(file string) ([]byte, error) {
	text, err := os.ReadFile(file)
	if e, ok := errors.AsType[*os.PathError](err); ok {
		return nil, fmt.Errorf("cannot read %s: %w", shown(file), e.Err)
	} else if err != nil {
		return nil, err
	}
	if text, err = saved.ToUTF8(text); err != nil {
		return nil, fmt.Errorf("cannot read %s: it %w", shown(file), err)
	}
	return text, nil
}

// shown returns a path from the working directory on, if it is in or near it.
func shown(file string) string {
	here, err := os.Getwd()
	if err == nil {
		here, err = filepath.EvalSymlinks(here)
	}
	if err != nil {
		return file
	}
	if rel, err := filepath.Rel(here, file); err == nil && len(rel) < len(file) {
		return rel
	}
	return file
}

// readDocument reads TOML if the file's name says so, and else JSON with comments.
func readDocument(file string) (*document, error) {
	text, err := readText(file)
	if err != nil {
		return nil, err
	}
	d := &document{name: shown(file), text: text}
	if filepath.Ext(file) == ".toml" {
		d.parseTOML()
	} else {
		d.parseJSON()
	}
	d.root.table()
	return d, d.err
}

// place returns FILE:LINE:COLUMN, or only the name of a document that is no file.
func (d *document) place(offset int) string {
	if d.isMadeUp {
		return d.name
	}
	before := d.text[:min(offset, len(d.text))]
	line := before[bytes.LastIndexByte(before, '\n')+1:]
	return fmt.Sprintf("%s:%d:%d", d.name, bytes.Count(before, []byte("\n"))+1,
		utf8.RuneCount(line)+1)
}

// offset is the reverse of place, for a column that counts bytes.
func (d *document) offset(line, column int) (at int) {
	for ; line > 1; line-- {
		at += bytes.IndexByte(d.text[at:], '\n') + 1
	}
	return at + column - 1
}

func (d *document) fail(offset int, format string, args ...any) {
	if d.err == nil {
		d.err = fmt.Errorf("%s: %s", d.place(offset), fmt.Sprintf(format, args...))
	}
}

// failSyntax reports a parser's error. It names a character outside ASCII itself: those come from
// pasted text and are hard to see, and the TOML parser names only their first byte.
func (d *document) failSyntax(offset int, format, cause string) {
	switch c, size := utf8.DecodeRune(d.text[min(offset, len(d.text)):]); {
	case size < 2:
	case c == '\u00a0':
		cause = "unexpected no-break space (U+00A0); replace it with a plain space"
	case unicode.IsSpace(c) || !unicode.IsPrint(c):
		cause = fmt.Sprintf("unexpected invisible character %U; delete it", c)
	case unicode.Is(unicode.Quotation_Mark, c):
		cause = fmt.Sprintf("unexpected %#U; replace it with a straight quote", c)
	default:
		cause = fmt.Sprintf("unexpected %#U; put the text in quotes", c)
	}
	d.fail(offset, "this is not %s: %s", format, cause)
}

var jsonError = regexp.MustCompile(`(?s)^hujson: line (\d+), column (\d+): (.*)`)

func (d *document) parseJSON() {
	if len(bytes.TrimSpace(d.text)) == 0 {
		d.fail(0, "the file is empty")
		return
	}
	if bytes.Count(d.text, []byte("["))+bytes.Count(d.text, []byte("{")) > maxDepth*100 {
		d.fail(0, "the file has too many lists and objects")
		return
	}
	// The parser wants a line's end after a comment on the last line.
	parsed, err := hujson.Parse(append(slices.Clip(d.text), '\n'))
	if err == nil {
		d.root = d.fromJSON(&parsed, "", parsed.StartOffset, 0)
	} else if m := jsonError.FindStringSubmatch(err.Error()); m == nil {
		d.fail(0, "this is not JSON: %v", err)
	} else {
		line, _ := strconv.Atoi(m[1])
		column, _ := strconv.Atoi(m[2])
		d.failSyntax(d.offset(line, column), "JSON", m[3])
	}
}

func (d *document) fromJSON(j *hujson.Value, path string, at, depth int) *value {
	v := &value{doc: d, path: path, at: at}
	if depth > maxDepth {
		d.fail(at, "the values are nested too deep")
		return v
	}
	switch j := j.Value.(type) {
	case *hujson.Object:
		t := table{}
		for _, m := range j.Members {
			key := m.Name.Value.(hujson.Literal).String()
			member := d.fromJSON(&m.Value, join(path, key), m.Name.StartOffset, depth+1)
			member.key = key
			// As in JavaScript, the last of two equal keys counts.
			t = append(slices.DeleteFunc(t, func(v *value) bool { return v.key == key }), member)
		}
		v.is = t
	case *hujson.Array:
		l := list{}
		for i, e := range j.Elements {
			l = append(l, d.fromJSON(&e, index(path, i), e.StartOffset, depth+1))
		}
		v.is = l
	case hujson.Literal:
		switch j.Kind() {
		case '"':
			v.is = j.String()
		case '0':
			v.is = json.Number(j)
		case 't', 'f':
			v.is = j.Bool()
		}
	}
	return v
}

func join(path, key string) string { return strings.TrimPrefix(path+"."+key, ".") }

func index(path string, i int) string { return fmt.Sprintf("%s[%d]", path, i) }

func (v *value) place() string { return v.doc.place(v.at) }

func (v *value) fail(format string, args ...any) { v.doc.fail(v.at, format, args...) }

// as returns the value if it has the type T. Another type is a mistake.
func as[T any](v *value, want string) (t T) {
	if v == nil || v.is == nil {
		return t
	}
	t, ok := v.is.(T)
	if !ok {
		v.fail("%s must be %s", cmp.Or(v.path, "the file"), want)
	}
	return t
}

func (v *value) table() table { return as[table](v, "an object with keys") }
func (v *value) list() list   { return as[list](v, "a list") }
func (v *value) text() string { return as[string](v, "a string") }
func (v *value) bool() bool   { return as[bool](v, "true or false") }

func (v *value) texts() (all []string) {
	for _, e := range v.list() {
		all = append(all, e.text())
	}
	return all
}

// oneOf returns a string that must be one of the choices. The first is the default.
func (v *value) oneOf(choices ...string) string {
	text := cmp.Or(v.text(), choices[0])
	if !slices.Contains(choices, text) {
		v.fail("%s is %q: want one of %s", v.path, text, strings.Join(choices, ", "))
	}
	return text
}

// get returns a member of a table, or nil if it is absent or null.
func (v *value) get(key string) *value {
	for _, m := range v.table() {
		if m.key == key && m.is != nil {
			return m
		}
	}
	return nil
}

// need returns a string of a table that must have it.
func (v *value) need(key string) string {
	text := v.get(key).text()
	if text == "" {
		v.fail("%s needs the key %q", cmp.Or(v.path, "the file"), key)
	}
	return text
}

// empty reports whether a value says nothing. Vite writes all keys with such values.
func (v *value) empty() bool {
	if v == nil {
		return true
	}
	switch is := v.is.(type) {
	case list:
		return len(is) == 0
	case table:
		return !slices.ContainsFunc(is, func(m *value) bool { return !m.empty() })
	}
	return v.is == nil || v.is == "" || v.is == false
}

// appendJSON keeps the order of keys, which JavaScript can see.
func (v *value) appendJSON(b []byte) []byte {
	switch is := v.is.(type) {
	case list:
		b = append(b, '[')
		for _, e := range is {
			b = append(e.appendJSON(b), ',')
		}
		return append(bytes.TrimSuffix(b, []byte(",")), ']')
	case table:
		b = append(b, '{')
		for _, m := range is {
			b = append(m.appendJSON(append(append(b, quote(m.key)...), ':')), ',')
		}
		return append(bytes.TrimSuffix(b, []byte(",")), '}')
	}
	text, err := json.Marshal(v.is)
	if err != nil {
		v.fail("%s is not a JSON value", v.path)
	}
	return append(b, text...)
}

// quote returns a string of JSON and JavaScript.
func quote(s string) string {
	b, _ := json.Marshal(s) // a string cannot fail
	return string(b)
}
