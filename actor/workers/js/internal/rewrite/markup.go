package rewrite

import (
	"bytes"
	"fmt"
	"strings"
)

// maxAttributes bounds the list of one tag, which is many times larger than its source.
const maxAttributes = 1 << 16

var errManyAttributes = refuse(fmt.Sprintf("The memory limit has been exceeded: a tag has more "+
	"than %d attributes.", maxAttributes))

// attribute has bytes in the document's encoding. As on Cloudflare, character references stay.
type attribute struct {
	name, value []byte
	raw         []byte // nil if it must be written anew
}

// tag is a start tag or an end tag.
type tag struct {
	name        []byte
	rest        []byte // from the name to the end, until the attributes are parsed
	attributes  []attribute
	selfClosing bool
}

// read takes a whole tag. It leaves the attributes for later if it can, since few are ever read.
func (t *tag) read(raw []byte) error {
	raw = bytes.TrimPrefix(raw[1:], []byte("/"))
	n := 0
	for !endsName(raw[n]) {
		n++
	}
	*t = tag{name: raw[:n], rest: raw[n:], attributes: t.attributes[:0]}
	if len(raw) > maxAttributes || bytes.HasSuffix(raw, []byte("/>")) {
		if len(t.listAttributes()) > maxAttributes {
			return errManyAttributes
		}
	}
	return nil
}

func (t *tag) listAttributes() []attribute {
	for b := t.rest; len(b) > 1 && len(t.attributes) <= maxAttributes; {
		t.selfClosing = b[0] == '/'
		if endsName(b[0]) {
			b = b[1:]
			continue
		}
		a, n := readAttribute(b[:len(b)-1])
		t.attributes, b = append(t.attributes, a), b[n:]
	}
	t.rest = nil
	return t.attributes
}

// readAttribute returns the attribute at the start of b, and its length.
func readAttribute(b []byte) (attribute, int) {
	skip := func(i int, while func(byte) bool) int {
		for i < len(b) && while(b[i]) {
			i++
		}
		return i
	}
	nameEnd := skip(1, func(c byte) bool { return !endsName(c) && c != '=' })
	name, equals := b[:nameEnd], skip(nameEnd, isSpace)
	if equals == len(b) || b[equals] != '=' {
		return attribute{name: name, raw: name}, nameEnd
	}
	start := skip(equals+1, isSpace)
	if start == len(b) {
		// Its source is not kept: "a=" would take an attribute that is added as its value.
		return attribute{name: name}, start
	}
	if quote := b[start]; quote == '"' || quote == '\'' {
		value, _, _ := bytes.Cut(b[start+1:], []byte{quote})
		end := min(start+len(value)+2, len(b))
		return attribute{name, value, b[:end]}, end
	}
	end := skip(start, func(c byte) bool { return !isSpace(c) })
	return attribute{name, b[start:end], b[:end]}, end
}

// findAttribute returns the first attribute with a name in the document's encoding, or nil.
func (t *tag) findAttribute(name string) *attribute {
	for i, a := range t.listAttributes() {
		if equalFold(a.name, name) {
			return &t.attributes[i]
		}
	}
	return nil
}

// formatStart returns the source of a start tag that has been changed.
func (t *tag) formatStart() []byte {
	b := append([]byte("<"), t.name...)
	for _, a := range t.listAttributes() {
		b = append(b, ' ')
		if a.name[0] == '=' {
			b = append(b, '/') // or it would become the value of the attribute before it
		}
		if a.raw != nil {
			b = append(b, a.raw...)
		} else {
			b = fmt.Appendf(b, `%s="%s"`, a.name,
				bytes.ReplaceAll(a.value, []byte(`"`), []byte("&quot;")))
		}
	}
	if t.selfClosing && len(t.attributes) > 0 {
		b = append(b, ' ')
	}
	if t.selfClosing {
		b = append(b, '/')
	}
	return append(b, '>')
}

// readComment returns the text of a comment, which may be a bogus one such as <?xml …>.
func readComment(raw []byte) []byte {
	body, ok := bytes.CutPrefix(raw, []byte("<!--"))
	if !ok && raw[1] == '?' {
		return bytes.TrimSuffix(raw[1:], []byte(">"))
	} else if !ok {
		return bytes.TrimSuffix(raw[2:], []byte(">"))
	} else if string(body) == ">" || string(body) == "->" {
		return nil
	}
	for _, end := range []string{"-->", "--!>", "--!", "--", "-"} { // the input may end early
		if body, ok := bytes.CutSuffix(body, []byte(end)); ok {
			return body
		}
	}
	return body
}

// readDoctype returns the name, the public ID and the system ID. Each is a string or nil.
func readDoctype(raw string) []any {
	fields := []any{nil, nil, nil}
	rest := strings.TrimLeft(strings.TrimSuffix(raw[len("<!doctype"):], ">"), spaces)
	if rest == "" {
		return fields
	}
	n := strings.IndexAny(rest+" ", spaces)
	fields[0], rest = lower(rest[:n]), strings.TrimLeft(rest[n:], spaces)
	keyword := lower(rest[:min(len(rest), len("public"))])
	first, ok := map[string]int{"public": 1, "system": 2}[keyword]
	rest = rest[len(keyword):]
	for i := first; ok && i < len(fields); i++ {
		if rest = strings.TrimLeft(rest, spaces); rest == "" || rest[0] != '"' && rest[0] != '\'' {
			break
		}
		fields[i], rest, _ = strings.Cut(rest[1:], rest[:1])
	}
	return fields
}
