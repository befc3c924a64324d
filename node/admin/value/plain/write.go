package plain

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

const (
	// maxNesting is SQLite's limit. One deeper value would fail each query over its class.
	maxNesting = 1000
	// maxGrowth bounds what references and holes add. A few bytes of them can stand for terabytes.
	maxGrowth = 16 << 20
	// maxRatio exceeds the bytes of JSON for each byte of any other value.
	maxRatio = 12
)

var (
	errMalformed = errors.New("it is not valid msgpack")
	errTooLarge  = errors.New("its repeated objects or holes make it too large")
)

// JSON returns the plain form of a stored value. With an error, that form is null.
func JSON(stored []byte) (string, error) {
	if len(stored) == 0 {
		return "null", nil
	}
	var root node
	p := parser{shared: map[uint64]*node{}, room: len(stored)}
	if rest, ok := p.parse(&root, stored, 0); !ok || len(rest) > 0 {
		return "null", errMalformed
	}

	w := writer{shared: p.shared, room: maxGrowth + maxRatio*len(stored)}
	w.value(&root)
	if w.isFull() {
		return "null", errTooLarge
	}
	return string(w.out), nil
}

type writer struct {
	out    []byte
	shared map[uint64]*node
	room   int // for out. Visits of items use it up too, because some write nothing

	nesting, recursion int
}

func (w *writer) isFull() bool { return len(w.out) > w.room }

func (w *writer) null() { w.out = append(w.out, "null"...) }

func (w *writer) value(n *node) {
	w.room -= len(n.items)
	if w.recursion > maxRecursion || w.isFull() {
		w.null()
		return
	}
	if t, ok := n.time(); ok {
		w.time(t)
		return
	}

	w.recursion++
	switch n.kind {
	case msgpack.Bool:
		w.out = strconv.AppendBool(w.out, n.raw[0] == 0xc3)
	case msgpack.Uint:
		w.out = strconv.AppendUint(w.out, n.number(), 10)
	case msgpack.Int:
		w.out = strconv.AppendInt(w.out, msgpack.ReadInt(n.raw), 10)
	case msgpack.Float:
		w.float(msgpack.ReadFloat(n.raw), 8*len(n.payload()))
	case msgpack.String:
		w.text(n.text())
	case msgpack.Bytes:
		w.bytes(n.payload())
	case msgpack.Array:
		w.list(n.items)
	case msgpack.Map:
		w.object(n.items)
	default:
		w.javaScript(n)
	}
	w.recursion--
}

// container writes count items between two brackets.
func (w *writer) container(brackets string, count int, item func(i int)) {
	if w.nesting == maxNesting {
		w.null()
		return
	}

	w.nesting++
	w.out = append(w.out, brackets[0])
	for i := 0; i < count && !w.isFull(); i++ {
		if i > 0 {
			w.out = append(w.out, ',')
		}
		item(i)
	}
	w.out = append(w.out, brackets[1])
	w.nesting--
}

func (w *writer) list(items []node) {
	w.container("[]", len(items), func(i int) { w.value(&items[i]) })
}

func (w *writer) pairs(items []node) {
	w.container("[]", len(items)/2, func(i int) { w.list(items[2*i : 2*i+2]) })
}

// object writes keys and values. A key of a Go map that is not text is named by its JSON.
func (w *writer) object(items []node) {
	var keys []int
	for i := 0; i+1 < len(items); i += 2 {
		if !items[i+1].isOffset() {
			keys = append(keys, i)
		}
	}

	w.container("{}", len(keys), func(i int) {
		start := len(w.out)
		w.value(&items[keys[i]])
		if w.out[start] != '"' && !w.isFull() {
			name := string(w.out[start:])
			w.out = w.out[:start]
			w.text(name)
		}
		w.out = append(w.out, ':')
		w.value(&items[keys[i]+1])
	})
}

func (w *writer) text(s string) {
	w.out = append(w.out, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			w.out = append(w.out, '\\', byte(r))
		case r < ' ':
			w.out = fmt.Appendf(w.out, `\u%04x`, r)
		default:
			w.out = utf8.AppendRune(w.out, r)
		}
	}
	w.out = append(w.out, '"')
}

func (w *writer) bytes(b []byte) {
	w.out = append(base64.StdEncoding.AppendEncode(append(w.out, '"'), b), '"')
}

func (w *writer) float(f float64, bits int) {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		w.null()
		return
	}

	start := len(w.out)
	w.out = strconv.AppendFloat(w.out, f, 'g', -1, bits)
	if !bytes.ContainsAny(w.out[start:], ".e") {
		w.out = append(w.out, ".0"...) // or SQL would divide it as an integer
	}
}

// time writes what toISOString returns. Its fixed width lets times sort as text.
func (w *writer) time(t time.Time) {
	format := `"%04d%s"`
	if t.Year() < 0 || t.Year() > 9999 {
		format = `"%+07d%s"`
	}
	w.out = fmt.Appendf(w.out, format, t.Year(), t.Format("-01-02T15:04:05.000Z"))
}

// time reads a timestamp, or the text with a wide length in which Go keeps a time with its zone.
func (n *node) time() (time.Time, bool) {
	if n.kind == msgpack.Ext {
		return msgpack.ReadTime(n.raw)
	}
	if n.kind != msgpack.String || n.start != 5 || len(n.payload()) >= 1<<8 {
		return time.Time{}, false
	}

	t, err := time.Parse(time.RFC3339, n.text())
	if err != nil { // old zones have seconds
		t, err = time.Parse(time.RFC3339+":00", n.text())
	}
	return t.UTC(), err == nil
}
