package value

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"time"
	"unicode/utf8"
)

// FromJSON returns the tree of what JSON.parse gives. Empty input is null.
func FromJSON(b []byte) (tree any, err error) {
	tree, err = parseAll(b)
	return mark(tree), err
}

// EncodeJSON returns the msgpack of what JSON.parse gives.
func EncodeJSON(b []byte) ([]byte, error) {
	tree, err := parseAll(b)
	if err != nil {
		return nil, err
	}
	return Encode(tree)
}

func parseAll(b []byte) (tree any, err error) {
	if len(b) == 0 {
		return nil, nil
	}
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	if tree, err = parse(d, 0); err == nil {
		if _, more := d.Token(); !errors.Is(more, io.EOF) {
			err = errors.New("there is more after the value")
		}
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the JSON: %w", err)
	}
	return tree, nil
}

func parse(d *json.Decoder, depth int) (any, error) {
	token, err := d.Token()
	if errors.Is(err, io.EOF) {
		return nil, io.ErrUnexpectedEOF
	} else if err != nil {
		return nil, err
	} else if depth > maxDepth {
		return nil, errDeep
	}
	switch t := token.(type) {
	case json.Number:
		f, _ := t.Float64() // one that is too large is infinite
		return f, nil
	case json.Delim:
		tree := node(kindList, 4)
		if t == '{' {
			tree[0] = kinds[kindObject]
		}
		for d.More() {
			v, err := parse(d, depth+1)
			if err != nil {
				return nil, err
			}
			tree = append(tree, v)
		}
		_, err := d.Token()
		return join(tree), err
	}
	return token, nil
}

// ToJSON returns a tree as JSON.stringify writes its value, but for what that would lose: bytes are
// base64 as in Go, a BigInt is a number, a Set is a list, a Map is a list of pairs, a RegExp is its
// text, and an error is its name and message. The tree must have no references: see plain in
// values.js.
func ToJSON(tree any) (out []byte, err error) {
	if b, ok := tree.([]byte); ok {
		if tree, err = decodeTree(b); err != nil {
			return nil, err
		}
	}
	out, err = appendJSON(make([]byte, 0, 64), tree, 0)
	if err != nil {
		return nil, fmt.Errorf("cannot write the value as JSON: %w", err)
	}
	return out, nil
}

func appendJSON(out []byte, tree any, depth int) ([]byte, error) {
	switch v := tree.(type) {
	case nil:
		return append(out, "null"...), nil
	case bool:
		return strconv.AppendBool(out, v), nil
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return append(out, "null"...), nil
		} else if v == math.Trunc(v) && math.Abs(v) <= maxSafe {
			return strconv.AppendInt(out, int64(v), 10), nil
		}
		b, err := json.Marshal(v)
		return append(out, b...), err
	case string:
		return appendText(out, v), nil
	case []byte:
		return append(base64.StdEncoding.AppendEncode(append(out, '"'), v), '"'), nil
	}
	if depth > maxDepth {
		return nil, errDeep
	}
	return appendNode(out, tree, depth+1)
}

func appendNode(out []byte, tree any, depth int) ([]byte, error) {
	kind, f, ok := split(tree)
	if _, special := shapes[kind]; !ok || special && !fits(kind, len(f)) {
		return nil, errTree
	}
	switch kind {
	case kindList, kindSet:
		return appendList(out, f, depth)
	case kindObject, kindHeaders:
		return appendObject(out, f, depth)
	case kindUndefined, kindInvalidDate:
		return append(out, "null"...), nil
	case kindBytes, kindBuffer, kindBoxed:
		if len(f) == 1 {
			return appendJSON(out, f[0], depth)
		}
	case kindShared:
		return appendJSON(out, f[1], depth)
	case kindDate:
		if ms, ok := only[float64](f); ok {
			t := time.UnixMilli(int64(ms)).UTC()
			return t.AppendFormat(out, `"2006-01-02T15:04:05.000Z"`), nil
		}
	case kindBigInt, kindInteger:
		if digits, _ := only[string](f); digits != "" {
			b, err := json.Marshal(json.Number(digits))
			return append(out, b...), err
		}
	case kindMap:
		pairs := make([]any, 0, len(f)/2)
		for i := 0; i < len(f); i += 2 {
			pairs = append(pairs, append(node(kindList, 2), f[i], f[i+1]))
		}
		return appendList(out, pairs, depth)
	case kindRegExp:
		return appendText(out, fmt.Sprintf("/%s/%s", f[0], f[1])), nil
	case kindError:
		return appendObject(out, []any{"name", f[1], "message", f[2]}, depth)
	case kindBlob:
		return appendJSON(out, f[0], depth)
	case kindReference:
		return nil, errors.New("it has the same object twice")
	case kindSparse, kindView:
		return nil, errors.New("it has a sparse or typed array")
	}
	return nil, errTree
}

func appendList(out []byte, items []any, depth int) (_ []byte, err error) {
	out = append(out, '[')
	for i, v := range items {
		if i > 0 {
			out = append(out, ',')
		}
		if out, err = appendJSON(out, v, depth); err != nil {
			return nil, err
		}
	}
	return append(out, ']'), nil
}

func appendObject(out []byte, entries []any, depth int) (_ []byte, err error) {
	out = append(out, '{')
	start := len(out)
	for ; len(entries) > 0; entries = entries[2:] {
		name, ok := nameOf(entries[0])
		if !ok || len(entries) < 2 {
			return nil, errTree
		}
		if kind, _, _ := split(entries[1]); kind == kindUndefined {
			continue
		}
		if len(out) > start {
			out = append(out, ',')
		}
		if out, err = appendJSON(append(appendText(out, name), ':'), entries[1],
			depth); err != nil {
			return nil, err
		}
	}
	return append(out, '}'), nil
}

// appendText writes U+FFFD for half of a surrogate pair, which many readers of JSON refuse.
func appendText(out []byte, s string) []byte {
	out = append(out, '"')
	for len(s) > 0 {
		r, n := utf8.DecodeRuneInString(s)
		switch {
		case r == '"' || r == '\\':
			out = append(out, '\\', byte(r))
		case r == '\n':
			out = append(out, `\n`...)
		case r < ' ':
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			if n == 1 && len(s) >= 3 && s[0] == 0xed {
				n = 3
			}
			out = utf8.AppendRune(out, r)
		}
		s = s[n:]
	}
	return append(out, '"')
}
