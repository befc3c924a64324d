package value

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

// Value is a stored value in msgpack. It marshals to readable JSON.
type Value []byte

// Text is a string of arbitrary bytes.
type Text string

// A value is written as $raw if its JSON is longer than readable and more than twice as long as its
// msgpack.
const readable = 1 << 20

// MarshalJSON implements json.Marshaler. It never fails.
func (v Value) MarshalJSON() ([]byte, error) {
	w := writer{in: v}
	if err := w.value(0); err != nil || len(w.in) > 0 ||
		len(w.out) > readable && len(w.out) > 2*len(v) {
		return special(nil, "$raw", v), nil
	}
	return w.out, nil
}

// MarshalJSON implements json.Marshaler.
func (t Text) MarshalJSON() ([]byte, error) {
	if !utf8.ValidString(string(t)) {
		return special(nil, "$bytes", []byte(t)), nil
	}
	return appendString(nil, string(t)), nil
}

func special(out []byte, name string, b []byte) []byte {
	out = append(append(append(out, `{"`...), name...), `":"`...)
	return append(base64.StdEncoding.AppendEncode(out, b), `"}`...)
}

func appendString(out []byte, s string) []byte {
	if isPlain(s) {
		return append(append(append(out, '"'), s...), '"')
	}
	b := bytes.NewBuffer(out)
	e := json.NewEncoder(b)
	e.SetEscapeHTML(false)
	_ = e.Encode(s) // text always has a JSON form
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// isPlain reports whether s needs no escaping in JSON.
func isPlain(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c >= 0x7f || c == '"' || c == '\\' {
			return false
		}
	}
	return true
}

// maxNesting exceeds the deepest nesting that package actor writes.
const maxNesting = 110

var errMalformed = errors.New("invalid msgpack")

// writer consumes msgpack from in and appends JSON to out.
type writer struct{ in, out []byte }

func (w *writer) value(depth int) error {
	h, err := msgpack.ReadHeader(w.in)
	if err != nil || depth > maxNesting {
		return errMalformed
	}
	whole, body := w.in[:h.End], w.in[h.Start:h.End]
	w.in = w.in[h.End:]
	var room [16]byte
	shortest := func() bool {
		return bytes.Equal(msgpack.AppendHeader(room[:0], h.Kind, h.Len()), whole[:h.Start])
	}
	wide := h.Start == 5 && h.Len() < 1<<16 // the length has four bytes, though fewer would do
	switch h.Kind {
	case msgpack.Array, msgpack.Map:
		if !wide && !shortest() {
			return errMalformed // its elements would have to be raw, too
		}
		if wide {
			w.out = append(w.out, `{"$wide":`...)
		}
		if h.Kind == msgpack.Array {
			err = w.list(h.Len(), depth)
		} else {
			err = w.dict(h.Len(), depth)
		}
		if wide {
			w.out = append(w.out, '}')
		}
		return err
	case msgpack.String:
		switch {
		case !utf8.Valid(body):
		case wide:
			w.out = append(appendString(append(w.out, `{"$wide":`...), string(body)), '}')
			return nil
		case shortest():
			w.out = appendString(w.out, string(body))
			return nil
		}
	case msgpack.Bytes:
		if shortest() {
			w.out = special(w.out, "$bytes", body)
			return nil
		}
	default:
		if w.scalar(whole, room[:0]) {
			return nil
		}
	}
	w.out = special(w.out, "$raw", whole)
	return nil
}

func (w *writer) list(n, depth int) error {
	w.out = append(w.out, '[')
	for i := range n {
		if i > 0 {
			w.out = append(w.out, ',')
		}
		if err := w.value(depth + 1); err != nil {
			return err
		}
	}
	w.out = append(w.out, ']')
	return nil
}

func (w *writer) dict(n, depth int) error {
	start, plain := len(w.out), true
	w.out = append(w.out, '{')
	type entry struct{ key, colon, end int }
	entries := make([]entry, 0, min(n, 64))
	for i := range n {
		if i > 0 {
			w.out = append(w.out, ',')
		}
		e := entry{key: len(w.out)}
		if err := w.value(depth + 1); err != nil {
			return err
		}
		plain = plain && w.out[e.key] == '"' && w.out[e.key+1] != '$'
		e.colon = len(w.out)
		w.out = append(w.out, ':')
		if err := w.value(depth + 1); err != nil {
			return err
		}
		e.end = len(w.out)
		entries = append(entries, e)
	}
	if plain {
		w.out = append(w.out, '}')
		return nil
	}
	old := bytes.Clone(w.out[start:])
	w.out = append(w.out[:start], `{"$map":[`...)
	for i, e := range entries {
		if i > 0 {
			w.out = append(w.out, ',')
		}
		w.out = append(append(w.out, '['), old[e.key-start:e.colon-start]...)
		w.out = append(append(append(w.out, ','), old[e.colon+1-start:e.end-start]...), ']')
	}
	w.out = append(w.out, "]}"...)
	return nil
}

// scalar writes nil, a boolean, a number or a time. It returns false, and writes nothing, if b is
// something else, or in a form that Parse would not choose. room is a scratch buffer.
func (w *writer) scalar(b, room []byte) bool {
	switch k := msgpack.KindOf(b[0]); {
	case k == msgpack.Nil:
		w.out = append(w.out, "null"...)
	case k == msgpack.Bool:
		w.out = strconv.AppendBool(w.out, b[0] == 0xc3)
	case k == msgpack.Float && len(b) == 5:
		f := msgpack.ReadFloat(b)
		if math.IsNaN(f) || math.IsInf(f, 0) {
			return false
		}
		w.out = append(appendFloat(append(w.out, `{"$float32":`...), f, 32), '}')
	case k == msgpack.Float:
		return w.float(msgpack.ReadFloat(b))
	case k == msgpack.Uint:
		n := msgpack.ReadUint(b)
		if !bytes.Equal(msgpack.AppendUint(room, n), b) {
			return false
		}
		w.out = strconv.AppendUint(w.out, n, 10)
	case k == msgpack.Int:
		n := msgpack.ReadInt(b)
		if !bytes.Equal(msgpack.AppendInt(room, n), b) {
			return false
		}
		w.out = strconv.AppendInt(w.out, n, 10)
	default:
		t, ok := msgpack.ReadTime(b)
		if !ok || t.Year() < 0 || t.Year() > 9999 || !bytes.Equal(msgpack.AppendTime(room, t), b) {
			return false
		}
		w.out = append(t.AppendFormat(append(w.out, `{"$time":"`...), time.RFC3339Nano), `"}`...)
	}
	return true
}

func (w *writer) float(f float64) bool {
	switch {
	case math.IsInf(f, 1):
		w.out = append(w.out, `{"$float":"Infinity"}`...)
	case math.IsInf(f, -1):
		w.out = append(w.out, `{"$float":"-Infinity"}`...)
	case !math.IsNaN(f):
		w.out = appendFloat(w.out, f, 64)
	case math.Float64bits(f) == math.Float64bits(math.NaN()):
		w.out = append(w.out, `{"$float":"NaN"}`...)
	default:
		return false
	}
	return true
}

func appendFloat(out []byte, f float64, bits int) []byte {
	s := strconv.FormatFloat(f, 'g', -1, bits)
	if !strings.ContainsAny(s, ".e") {
		s += ".0" // without a point it would be an integer
	}
	return append(out, s...)
}
