package kv

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
)

const (
	// maxItem bounds the text of one item. An escape in JSON takes up to six bytes for one.
	maxItem = 6*MaxValue + 1<<20
	// minBulkExpiration is older than Workers KV, so an earlier time is a mistake, such as a TTL.
	minBulkExpiration = 1_500_000_000
	maxWarnings       = 10
	itemExample       = `{"key": "a", "value": "b"}`
	keyExample        = `"a" or {"name": "a"}`
)

// BulkReader reads a file for `wrangler kv bulk`, with one item in memory at a time.
type BulkReader struct {
	// Warnings name the first unknown fields, which are ignored as in Wrangler.
	Warnings []string

	source  lineCounter
	decoder *json.Decoder
	unknown []string
}

// NewBulkReader returns a reader of a file in UTF-8.
func NewBulkReader(text io.Reader) *BulkReader {
	r := &BulkReader{source: lineCounter{from: text}}
	r.decoder = json.NewDecoder(&r.source)
	return r
}

// ReadEntries yields entries that Put accepts. An error names its line, and ends the loop.
func (r *BulkReader) ReadEntries() iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		if err := r.readArray(itemExample, parseItem, yield); err != nil {
			yield(Entry{}, err)
		}
	}
}

// ReadKeys is ReadEntries for a list of names, of listed keys or of entries. It sets only Key.
func (r *BulkReader) ReadKeys() iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		if err := r.readArray(`"a", "b"`, parseKey, yield); err != nil {
			yield(Entry{}, err)
		}
	}
}

func (r *BulkReader) readArray(example string, parse func([]byte) (Entry, []string, error),
	yield func(Entry, error) bool) error {
	if token, _ := r.decoder.Token(); token != json.Delim('[') {
		return r.locateError(errors.New("want a JSON array, such as [" + example + "]"))
	}
	for number := 1; r.decoder.More(); number++ {
		r.source.itemBytes = 0
		var item json.RawMessage
		if err := r.decoder.Decode(&item); err != nil {
			return r.locateError(err)
		}
		if !utf8.Valid(item) {
			return fmt.Errorf("line %d, item %d: the text is not UTF-8; save the file as UTF-8",
				r.findLine(item), number)
		}
		e, unknown, err := parse(item)
		if refusal, ok := errors.AsType[*actor.Error](err); ok {
			err = errors.New(refusal.Message) // without the name, which is for programs
		}
		if err != nil {
			return fmt.Errorf("line %d, item %d: %w", r.findLine(item), number, err)
		}
		for _, name := range unknown {
			if len(r.unknown) < maxWarnings && !slices.Contains(r.unknown, name) {
				r.unknown = append(r.unknown, name)
				r.Warnings = append(r.Warnings,
					fmt.Sprintf("line %d: the field %.40q is ignored", r.findLine(item), name))
			}
		}
		if !yield(e, nil) {
			return nil
		}
	}
	if _, err := r.decoder.Token(); err != nil {
		return r.locateError(err)
	}
	if _, err := r.decoder.Token(); !errors.Is(err, io.EOF) {
		return r.locateError(errors.New("text follows the array; put all items into one array"))
	}
	return nil
}

// findLine returns the first line of the item that was decoded last.
func (r *BulkReader) findLine(item []byte) int {
	return 1 + r.source.lines - countLines(r.copyUnread()) - countLines(item)
}

func (r *BulkReader) copyUnread() []byte {
	unread, _ := io.ReadAll(r.decoder.Buffered()) // reads only memory
	return unread
}

// locateError adds the line at which the decoder has stopped.
func (r *BulkReader) locateError(err error) error {
	unread := r.copyUnread()
	var syntax *json.SyntaxError
	switch {
	case r.source.err != nil:
		unread, err = nil, r.source.err
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		unread, err = nil, errors.New("the file ends within the array; it may be truncated")
	case errors.As(err, &syntax):
		// After Token, a decoder's offsets are not those of the file. So scan the item again.
		if errors.As(json.NewDecoder(bytes.NewReader(unread)).Decode(new(struct{})), &syntax) {
			unread, err = unread[max(syntax.Offset-1, 0):], syntax
		}
	}
	return fmt.Errorf("line %d: %w", 1+r.source.lines-countLines(unread), err)
}

// parseItem returns an item's entry, and the names of its unknown fields.
func parseItem(item []byte) (e Entry, unknown []string, err error) {
	var fields map[string]json.RawMessage
	if json.Unmarshal(item, &fields) != nil {
		return e, nil, errors.New("want an object, such as " + itemExample)
	}
	var value string
	var encoded bool
	var expiration, ttl float64
	var metadata json.RawMessage
	for _, f := range []struct {
		name, kind string
		into       any
		required   bool
	}{
		{"key", "a string", &e.Key, true},
		{"value", "a string", &value, true},
		{"base64", "true or false", &encoded, false},
		{"expiration", "a number", &expiration, false},
		{"expiration_ttl", "a number", &ttl, false},
		{"metadata", "JSON", &metadata, false},
	} {
		text := fields[f.name]
		delete(fields, f.name)
		switch absent := text == nil || string(text) == "null"; {
		case absent && f.required:
			return e, nil, fmt.Errorf("%q is missing; want %s", f.name, itemExample)
		case !absent && json.Unmarshal(text, f.into) != nil:
			return e, nil, fmt.Errorf("%q must be %s", f.name, f.kind)
		}
	}
	if e.Value, err = decodeValue(value, encoded); err != nil {
		return e, nil, err
	}
	e.Expiration, e.TTL, e.Metadata = int64(expiration), int64(ttl), CompactMetadata(metadata)
	if e.Expiration != 0 && e.Expiration < minBulkExpiration {
		return e, nil, refuseExpiration(e.Expiration)
	}
	return e, slices.Sorted(maps.Keys(fields)), e.Check()
}

// parseKey returns an entry with only the key that an item names.
func parseKey(item []byte) (e Entry, _ []string, err error) {
	var named struct{ Name, Key *string }
	into := any(&named)
	if item[0] == '"' {
		into = &named.Name
	}
	switch err := json.Unmarshal(item, into); {
	case err != nil || named.Name == nil && named.Key == nil:
		return e, nil, errors.New("want a key, such as " + keyExample)
	case named.Name != nil && named.Key != nil && *named.Name != *named.Key:
		return e, nil, errors.New(`"name" and "key" differ; remove one of them`)
	}
	e.Key = *cmp.Or(named.Name, named.Key)
	return e, nil, checkKeys(e.Key)
}

// jsonEscape matches a surrogate pair, or any other escape in valid JSON.
var jsonEscape = regexp.MustCompile(`(?i)\\ud[89ab]..\\ud[c-f]..|\\u....|\\.`)

// CompactMetadata removes spaces and needless escapes from JSON, so that they do not count toward
// the limit: Python escapes all characters outside ASCII. It leaves other text for Entry.Check to
// refuse.
func CompactMetadata(text []byte) string {
	var compact bytes.Buffer
	if len(text) == 0 || json.Compact(&compact, text) != nil {
		return string(text)
	}
	return jsonEscape.ReplaceAllStringFunc(compact.String(), func(escape string) string {
		var plain string
		err := json.Unmarshal([]byte(`"`+escape+`"`), &plain)
		if err != nil || plain < " " || strings.ContainsAny(plain, "\"\\\uFFFD") {
			return escape // JSON needs it, or it is a lone surrogate
		}
		return plain
	})
}

// decodeValue accepts both alphabets of base64, with or without padding, as Wrangler does.
func decodeValue(text string, encoded bool) ([]byte, error) {
	if !encoded {
		return []byte(text), nil
	}
	alphabet := base64.RawStdEncoding
	if strings.ContainsAny(text, "-_") {
		alphabet = base64.RawURLEncoding
	}
	value, err := alphabet.DecodeString(strings.TrimRight(text, "=\r\n"))
	if err != nil {
		return nil, fmt.Errorf(`cannot decode "value": %w`, err)
	}
	return value, nil
}

// lineCounter counts the line ends that it has read, and enforces maxItem.
type lineCounter struct {
	from             io.Reader
	lines, itemBytes int
	err              error // other than io.EOF
}

func (c *lineCounter) Read(b []byte) (int, error) {
	if c.itemBytes > maxItem {
		c.err = fmt.Errorf("the item is too long; a value has at most %d MiB", MaxValue>>20)
	}
	if c.err != nil {
		return 0, c.err
	}
	n, err := c.from.Read(b)
	c.lines, c.itemBytes = c.lines+countLines(b[:n]), c.itemBytes+n
	if !errors.Is(err, io.EOF) {
		c.err = err
	}
	return n, err
}

func countLines(text []byte) int { return bytes.Count(text, []byte{'\n'}) }
