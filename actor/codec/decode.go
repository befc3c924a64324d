package codec

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

// decoder reads values from the beginning of b.
type decoder struct {
	b      []byte
	depth  int
	offset int      // UTC offset of the next time value, see offsetEntry
	texts  []string // interned strings, see decoder.intern
	findings
}

// findings are what a decoder notes about the fields that it skips.
type findings struct {
	watch  bool // fill lost
	track  bool // fill unread
	lost   []Lost
	unread unread
}

func isText(c byte) bool  { return isBytes(c) || msgpack.KindOf(c) == msgpack.String }
func isBytes(c byte) bool { return msgpack.KindOf(c) == msgpack.Bytes }
func isList(c byte) bool  { return msgpack.KindOf(c) == msgpack.Array }
func isMap(c byte) bool   { return msgpack.KindOf(c) == msgpack.Map }
func isExt(c byte) bool   { return msgpack.KindOf(c) == msgpack.Ext }
func isNumber(c byte) bool {
	k := msgpack.KindOf(c)
	return k == msgpack.Uint || k == msgpack.Int || k == msgpack.Float
}

// wrongKind returns err, if it is not nil. Otherwise it returns an error saying that a value with
// the first byte c does not fit type t.
func wrongKind(c byte, t reflect.Type, err error) error {
	if err != nil {
		return err
	}
	what := "an invalid msgpack value"
	switch {
	case c == 0xc0:
		what = "nil"
	case c == 0xc2 || c == 0xc3:
		what = "true or false"
	case isText(c):
		what = "text or bytes"
	case isList(c):
		what = "a list"
	case isMap(c):
		what = "a map or struct"
	case isExt(c):
		what = "a time or another extension"
	case isNumber(c):
		what = "a number"
	}
	return fmt.Errorf("%s does not fit a variable of type %v", what, t)
}

// peek returns the first byte of the next value.
func (d *decoder) peek() (byte, error) {
	if len(d.b) == 0 {
		return 0, msgpack.ErrTruncated
	}
	return d.b[0], nil
}

// skip consumes the byte that peek returned, unless err is set. It returns err.
func (d *decoder) skip(err error) error {
	if err == nil {
		d.b = d.b[1:]
	}
	return err
}

// raw reads the next value as it is encoded. The bytes are not copied.
func (d *decoder) raw() ([]byte, error) {
	rest, err := anyValue.Skip(d.b)
	if err != nil {
		return nil, err
	}
	raw := d.b[:len(d.b)-len(rest)]
	d.b = rest
	return raw, nil
}

// blob reads text or bytes without copying them.
func (d *decoder) blob() ([]byte, error) {
	h, err := msgpack.ReadHeader(d.b)
	s := d.b[h.Start:h.End]
	d.b = d.b[h.End:]
	return s, err
}

// items reads the length of a list or a map.
func (d *decoder) items() (int, error) {
	h, err := msgpack.ReadHeader(d.b)
	d.b = d.b[h.End:]
	return h.Len(), err
}

func (d *decoder) enter() error {
	if d.depth++; d.depth > maxNesting {
		return errNesting
	}
	return nil
}

// enterItems reads the length of a list or a map, and goes one level deeper.
func (d *decoder) enterItems() (int, error) {
	n, err := d.items()
	if err != nil {
		return n, err
	}
	return n, d.enter()
}

// number reads a number for a variable of type t.
func (d *decoder) number(t reflect.Type) (n num, err error) {
	c := d.b[0]
	if !isNumber(c) {
		return n, wrongKind(c, t, nil)
	}
	h, err := msgpack.ReadHeader(d.b)
	if err != nil {
		return n, err
	}
	b := d.b[:h.End]
	d.b = d.b[h.End:]
	switch h.Kind {
	case msgpack.Float:
		return num{kind: 'f', f: msgpack.ReadFloat(b)}, nil
	case msgpack.Int:
		return num{kind: 'i', i: msgpack.ReadInt(b)}, nil
	}
	u := msgpack.ReadUint(b)
	if u > math.MaxInt64 {
		return num{kind: 'u', u: u}, nil
	}
	return num{kind: 'i', i: int64(u)}, nil
}

func noFit(n num, t reflect.Type) error {
	return fmt.Errorf("%v does not fit a variable of type %v", n, t)
}

// scalar peeks at the next value. If that is nil, scalar consumes it, zeroes v and sets null.
func (d *decoder) scalar(v reflect.Value) (c byte, null bool, err error) {
	c, err = d.peek()
	if err == nil && c == 0xc0 {
		v.SetZero()
		return c, true, d.skip(nil)
	}
	return c, false, err
}

func decodeBool(d *decoder, v reflect.Value) error {
	c, null, err := d.scalar(v)
	if null || err != nil {
		return err
	}
	if c != 0xc2 && c != 0xc3 {
		return wrongKind(c, v.Type(), nil)
	}
	v.SetBool(c == 0xc3)
	return d.skip(nil)
}

func decodeInt(d *decoder, v reflect.Value) error {
	_, null, err := d.scalar(v)
	if null || err != nil {
		return err
	}
	n, err := d.number(v.Type())
	if err != nil {
		return err
	}
	if n.kind == 'f' && n.f >= -1<<63 && n.f < 1<<63 && math.Trunc(n.f) == n.f {
		n = num{kind: 'i', i: int64(n.f)}
	}
	if n.kind != 'i' || v.OverflowInt(n.i) {
		return noFit(n, v.Type())
	}
	v.SetInt(n.i)
	return nil
}

func decodeUint(d *decoder, v reflect.Value) error {
	_, null, err := d.scalar(v)
	if null || err != nil {
		return err
	}
	n, err := d.number(v.Type())
	if err != nil {
		return err
	}
	switch {
	case n.kind == 'i' && n.i >= 0:
		n = num{kind: 'u', u: uint64(n.i)}
	case n.kind == 'f' && n.f >= 0 && n.f < 1<<64 && math.Trunc(n.f) == n.f:
		n = num{kind: 'u', u: uint64(n.f)}
	}
	if n.kind != 'u' || v.OverflowUint(n.u) {
		return noFit(n, v.Type())
	}
	v.SetUint(n.u)
	return nil
}

// decodeFloat rounds floats that do not fit, as encoding/json does, but not integers.
func decodeFloat(d *decoder, v reflect.Value) error {
	_, null, err := d.scalar(v)
	if null || err != nil {
		return err
	}
	n, err := d.number(v.Type())
	if err != nil {
		return err
	}
	f, exact := n.f, true
	switch n.kind {
	case 'i':
		f = round(float64(n.i), v)
		exact = f < 1<<63 && int64(f) == n.i
	case 'u':
		f = round(float64(n.u), v)
		exact = f < 1<<64 && uint64(f) == n.u
	}
	if !exact || v.OverflowFloat(f) {
		return noFit(n, v.Type())
	}
	v.SetFloat(f)
	return nil
}

func round(f float64, v reflect.Value) float64 {
	if v.Kind() == reflect.Float32 {
		return float64(float32(f))
	}
	return f
}

func decodeString(d *decoder, v reflect.Value) error {
	c, null, err := d.scalar(v)
	if null || err != nil {
		return err
	}
	switch {
	case isText(c):
		s, err := d.blob()
		v.SetString(string(s))
		return err
	case isNumber(c) && v.Type() == jsonNumberType:
		n, err := d.number(v.Type())
		v.SetString(n.String())
		return err
	case isExt(c): // a time, or a reference to an interned string
		x, err := d.any()
		switch x := x.(type) {
		case string:
			v.SetString(x)
			return nil
		case time.Time:
			v.SetString(x.Format(time.RFC3339Nano))
			return nil
		}
		return wrongKind(c, v.Type(), err)
	}
	return wrongKind(c, v.Type(), nil)
}

func decodeBytes(d *decoder, v reflect.Value) error {
	c, null, err := d.scalar(v)
	if null || err != nil {
		return err
	}
	if !isText(c) {
		return wrongKind(c, v.Type(), nil)
	}
	b, err := d.blob()
	if v.Type() != sharedBytesType {
		b = append(make([]byte, 0, len(b)), b...) // never reuse the old array: it may be shared
	}
	v.SetBytes(slices.Clip(b))
	return err
}

func decodeByteArray(d *decoder, v reflect.Value) error {
	v.SetZero()
	c, null, err := d.scalar(v)
	if null || err != nil {
		return err
	}
	if !isText(c) {
		return wrongKind(c, v.Type(), nil)
	}
	b, err := d.blob()
	if len(b) > v.Len() {
		return fmt.Errorf("%d bytes do not fit a variable of type %v", len(b), v.Type())
	}
	copy(v.Bytes(), b)
	return err
}

func (c *codec) decodePointer(d *decoder, v reflect.Value) error {
	_, null, err := d.scalar(v)
	if null || err != nil {
		return err
	}
	p := reflect.New(v.Type().Elem()) // never reuse the old one: it may be shared
	if err := c.decode(d, p.Elem()); err != nil {
		return err
	}
	v.Set(p)
	return nil
}

func (c *codec) decodeSlice(d *decoder, v reflect.Value) error {
	n, null, err := d.list(v)
	if null || err != nil {
		return err
	}
	s := reflect.MakeSlice(v.Type(), n, n)
	if err := c.decodeItems(d, s, n); err != nil {
		return err
	}
	v.Set(s)
	return nil
}

func (c *codec) decodeArray(d *decoder, v reflect.Value) error {
	v.SetZero()
	n, null, err := d.list(v)
	if null || err != nil {
		return err
	}
	if n > v.Len() {
		return fmt.Errorf("a list of %d does not fit a variable of type %v", n, v.Type())
	}
	return c.decodeItems(d, v, n)
}

func (d *decoder) list(v reflect.Value) (n int, null bool, err error) {
	c, null, err := d.scalar(v)
	if null || err != nil {
		return 0, null, err
	}
	if !isList(c) {
		return 0, false, wrongKind(c, v.Type(), nil)
	}
	n, err = d.items()
	return n, false, err
}

func (c *codec) decodeItems(d *decoder, v reflect.Value, n int) error {
	if err := d.enter(); err != nil {
		return err
	}
	for i := range n {
		if err := c.decode(d, v.Index(i)); err != nil {
			return at(fmt.Sprintf("[%d]", i), err)
		}
	}
	d.depth--
	return nil
}
