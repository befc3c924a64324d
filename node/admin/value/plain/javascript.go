package plain

import (
	"encoding/binary"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

var integer = regexp.MustCompile(`^-?(0|[1-9][0-9]*)$`)

// javaScript writes a value of JavaScript's extension, and null for any other.
func (w *writer) javaScript(n *node) {
	switch n.jsKind {
	case kindBigInt:
		if digits := n.field(0).payload(); integer.Match(digits) {
			w.out = append(w.out, digits...)
		} else {
			w.null()
		}
	case kindText:
		w.text(n.text())
	case kindDeep, kindBoxed, kindBuffer, kindBlob:
		w.value(n.field(0))
	case kindShared, kindReference:
		target := w.target(n)
		if target.isOpen { // a cycle
			w.null()
			return
		}
		target.isOpen = true
		w.value(target.field(1))
		target.isOpen = false
	case kindSparse:
		w.sparse(n.field(0).number(), n.fieldsFrom(1))
	case kindMap, kindHeaders:
		w.pairs(n.items)
	case kindSet:
		w.list(n.items)
	case kindRegExp:
		w.text("/" + n.field(0).text() + "/" + n.field(1).text())
	case kindView:
		w.view(n)
	case kindError:
		w.object(errorEntries(n))
	default:
		w.null()
	}
}

// target returns the shared value that has the number of n.
func (w *writer) target(n *node) *node {
	if target := w.shared[n.field(0).number()]; target != nil {
		return target
	}
	return new(node)
}

// sparse writes an array with null in its holes, and without its named properties.
func (w *writer) sparse(length uint64, entries []node) {
	w.container("[]", int(min(length, math.MaxInt32)), func(i int) {
		if len(entries) < 2 || string(entries[0].payload()) != strconv.Itoa(i) {
			w.null()
			return
		}
		w.value(&entries[1])
		entries = entries[2:] // JavaScript lists indexes first, in their order
	})
}

func errorEntries(n *node) []node {
	entries := []node{
		{kind: msgpack.String, raw: []byte("name")}, *n.field(1),
		{kind: msgpack.String, raw: []byte("message")}, *n.field(2),
	}
	for own := n.fieldsFrom(4); len(own) >= 2; own = own[2:] {
		if own[0].text() != "name" {
			entries = append(entries, own[:2]...)
		}
	}
	return entries
}

var elementSizes = map[string]int{
	"DataView": 1, "Int8Array": 1, "Uint8Array": 1, "Uint8ClampedArray": 1,
	"Int16Array": 2, "Uint16Array": 2, "Float16Array": 2,
	"Int32Array": 4, "Uint32Array": 4, "Float32Array": 4,
	"BigInt64Array": 8, "BigUint64Array": 8, "Float64Array": 8,
}

// view writes the part of its buffer that a typed array or a DataView shows.
func (w *writer) view(n *node) {
	buffer := n.field(3)
	if buffer.jsKind != kindBuffer {
		buffer = w.target(buffer).field(1)
	}
	b := buffer.field(0).payload()
	b = b[min(n.field(1).number(), uint64(len(b))):]

	class := n.field(0).text()
	size := elementSizes[class]
	switch length := n.field(2).number(); {
	case size == 0 || length > uint64(len(b)/size):
		w.null()
	case class == "Uint8Array" || class == "DataView":
		w.bytes(b[:length])
	default:
		w.container("[]", int(length), func(i int) { w.element(class, b[i*size:][:size]) })
	}
}

func (w *writer) element(class string, b []byte) {
	var padded [8]byte
	copy(padded[:], b)
	bits := binary.LittleEndian.Uint64(padded[:])

	switch {
	case class == "Float64Array":
		w.float(math.Float64frombits(bits), 64)
	case class == "Float32Array":
		w.float(float64(math.Float32frombits(uint32(bits))), 64)
	case class == "Float16Array":
		w.float(float16(bits), 64)
	case strings.Contains(class, "Uint"):
		w.out = strconv.AppendUint(w.out, bits, 10)
	default:
		shift := 64 - 8*len(b) // extends the sign
		w.out = strconv.AppendInt(w.out, int64(bits<<shift)>>shift, 10)
	}
}

// float16 returns NaN for the infinities too.
func float16(bits uint64) float64 {
	sign := 1 - 2*float64(bits>>15)
	fraction := float64(bits & 0x3ff)
	switch exponent := int(bits >> 10 & 0x1f); exponent {
	case 0:
		return sign * math.Ldexp(fraction, -24)
	case 0x1f:
		return math.NaN()
	default:
		return sign * math.Ldexp(1024+fraction, exponent-25)
	}
}
