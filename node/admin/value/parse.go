package value

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

// UnmarshalJSON implements json.Unmarshaler.
func (v *Value) UnmarshalJSON(b []byte) (err error) {
	*v, err = Parse(b)
	return err
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *Text) UnmarshalJSON(b []byte) error {
	v, err := Parse(b)
	if err != nil {
		return err
	}
	h, err := msgpack.ReadHeader(v)
	if err != nil || h.Kind != msgpack.String && h.Kind != msgpack.Bytes {
		return errors.New(`want text, or {"$bytes":"…"}`)
	}
	*t = Text(v[h.Start:])
	return nil
}

// Parse converts JSON to msgpack. The JSON may come from Value.MarshalJSON or from a user.
func Parse(b []byte) ([]byte, error) {
	if !utf8.Valid(b) {
		return nil, errors.New("the JSON is not UTF-8")
	}
	p := parser{json.NewDecoder(bytes.NewReader(b))}
	p.UseNumber()
	out, err := p.value(nil, 0)
	if err != nil {
		return nil, err
	}
	if _, err := p.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("unexpected data after the value")
	}
	return out, nil
}

type parser struct{ *json.Decoder }

func (p parser) value(out []byte, depth int) ([]byte, error) {
	if depth > 3*maxNesting { // a map with $wide and $map takes three levels
		return nil, errors.New("the value is nested too deeply")
	}
	t, err := p.Token()
	if err != nil {
		return nil, err
	}
	switch t := t.(type) {
	case nil:
		return append(out, 0xc0), nil
	case bool:
		return msgpack.AppendBool(out, t), nil
	case string:
		return msgpack.AppendString(out, t), nil
	case json.Number:
		return appendNumber(out, t.String())
	case json.Delim:
		if t == '[' {
			return p.list(out, depth)
		}
		return p.dict(out, depth)
	}
	return nil, fmt.Errorf("unexpected %v", t)
}

func appendNumber(out []byte, s string) ([]byte, error) {
	if strings.ContainsAny(s, ".eE") {
		f, err := strconv.ParseFloat(s, 64)
		return msgpack.AppendFloat64(out, f), err
	}
	if n, err := strconv.ParseInt(s, 10, 64); err == nil {
		return msgpack.AppendInt(out, n), nil
	}
	n, err := strconv.ParseUint(s, 10, 64)
	return msgpack.AppendUint(out, n), err
}

func (p parser) list(out []byte, depth int) ([]byte, error) {
	var items []byte
	n := 0
	for ; p.More(); n++ {
		var err error
		if items, err = p.value(items, depth+1); err != nil {
			return nil, err
		}
	}
	_, err := p.Token()
	return append(msgpack.AppendHeader(out, msgpack.Array, n), items...), err
}

func (p parser) dict(out []byte, depth int) ([]byte, error) {
	var entries []byte
	n := 0
	for ; p.More(); n++ {
		t, err := p.Token()
		if err != nil {
			return nil, err
		}
		name, _ := t.(string)
		if strings.HasPrefix(name, "$") {
			if n > 0 {
				return nil, fmt.Errorf(
					`invalid name %q: write a map with such a key as {"$map":[[key,value],…]}`, name)
			}
			if out, err = p.special(out, name, depth); err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			if t, err = p.Token(); err == nil && t != json.Delim('}') {
				err = fmt.Errorf("%s must be the only name in its object", name)
			}
			return out, err
		}
		entries = msgpack.AppendString(entries, name)
		if entries, err = p.value(entries, depth+1); err != nil {
			return nil, err
		}
	}
	_, err := p.Token()
	return append(msgpack.AppendHeader(out, msgpack.Map, n), entries...), err
}

// special reads the value of a name that begins with $: see the package comment.
func (p parser) special(out []byte, name string, depth int) ([]byte, error) {
	switch name {
	case "$wide":
		b, err := p.value(nil, depth+1)
		if err != nil {
			return nil, err
		}
		h, _ := msgpack.ReadHeader(b) // after an error, the kind is Invalid
		if h.Kind != msgpack.String && h.Kind != msgpack.Array && h.Kind != msgpack.Map {
			return nil, errors.New("want text, a list or a map")
		}
		return append(msgpack.AppendWideHeader(out, h.Kind, h.Len()), b[h.Start:]...), nil
	case "$js":
		b, err := p.value(nil, depth+1)
		if h, _ := msgpack.ReadHeader(b); err != nil || h.Kind != msgpack.Array || h.Len() == 0 {
			return nil, cmp.Or(err, errors.New("want a list of a kind and its fields"))
		}
		out = binary.BigEndian.AppendUint32(append(out, 0xc9), uint32(len(b))) // ext 32
		return append(append(out, 'J'), b...), nil
	case "$map":
		return p.pairs(out, depth+1)
	}
	t, err := p.Token()
	if err != nil {
		return nil, err
	}
	s, isText := t.(string)
	if n, ok := t.(json.Number); ok && name == "$float32" {
		f, err := strconv.ParseFloat(n.String(), 32)
		return msgpack.AppendFloat32(out, float32(f)), err
	}
	if !isText {
		return nil, errors.New("want text")
	}
	switch name {
	case "$bytes", "$raw":
		b, err := base64.StdEncoding.DecodeString(s)
		if name == "$bytes" {
			out = msgpack.AppendHeader(out, msgpack.Bytes, len(b))
		}
		return append(out, b...), err
	case "$time":
		at, err := time.Parse(time.RFC3339Nano, s)
		return msgpack.AppendTime(out, at), err
	case "$float":
		f, err := strconv.ParseFloat(s, 64)
		return msgpack.AppendFloat64(out, f), err
	}
	return nil, errors.New("unknown name")
}

// pairs reads a map that is written as a list of keys and values.
func (p parser) pairs(out []byte, depth int) ([]byte, error) {
	var entries []byte
	open := func(want json.Delim) error {
		t, err := p.Token()
		if err == nil && t != want {
			err = errors.New("want a list of [key, value] pairs")
		}
		return err
	}
	if err := open('['); err != nil {
		return nil, err
	}
	n := 0
	for ; p.More(); n++ {
		err := open('[')
		for range 2 {
			if err == nil {
				entries, err = p.value(entries, depth+1)
			}
		}
		if err == nil {
			err = open(']')
		}
		if err != nil {
			return nil, err
		}
	}
	return append(msgpack.AppendHeader(out, msgpack.Map, n), entries...), open(']')
}
