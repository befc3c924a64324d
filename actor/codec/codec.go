package codec

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"sync"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

// maxNesting is how deep lists, maps and structs may be nested. Encoders and decoders are
// recursive: without a limit, a value that contains itself would overflow the stack.
const maxNesting = msgpack.MaxDepth

// anyValue accepts all msgpack within that limit.
var anyValue = msgpack.Rules{Depth: maxNesting}

// Marshal encodes v as msgpack. The comment of actor.Marshal has the rules.
func Marshal(v any) ([]byte, error) {
	if s, ok := scalarOf(v); ok {
		return s.Append(nil), nil
	}
	if b, ok := v.(SharedRaw); ok && anyValue.Validate(b) == nil {
		return b, nil
	}
	return marshal(v)
}

// maxPooled is the capacity of the largest buffer that an encoder keeps for the next value.
const maxPooled = 64 << 10

func marshal(v any) (b []byte, err error) {
	e := encoders.Get().(*encoder)
	defer func() {
		if r := recover(); r != nil { // from a type's own encoder
			b, err = nil, fmt.Errorf("encoding a %T panicked: %v", v, r)
			return // do not reuse e: it is in the middle of a value
		}
		if cap(e.b) <= maxPooled {
			encoders.Put(e)
		}
	}()
	*e = encoder{b: e.b[:0]}
	if err := e.value(v); err != nil {
		return nil, err
	}
	if cap(e.b) > maxPooled {
		return Trim(e.b), nil
	}
	return bytes.Clone(e.b), nil
}

var (
	encoders = sync.Pool{New: func() any { return new(encoder) }}
	decoders = sync.Pool{New: func() any { return new(decoder) }}
)

// Unmarshal decodes msgpack into the variable that into points to. The comment of actor.Unmarshal
// has the rules.
func Unmarshal(b []byte, into any) error {
	if readInto(b, into) {
		return nil
	}
	return unmarshal(b, into, nil)
}

func unmarshal(b []byte, into any, found *findings) (err error) {
	p := reflect.ValueOf(into)
	if p.Kind() != reflect.Pointer || p.IsNil() {
		return fmt.Errorf("cannot decode into a %T: want a pointer to a variable", into)
	}
	if len(b) == 0 {
		p.Elem().SetZero()
		return nil
	}
	d := decoders.Get().(*decoder)
	*d = decoder{b: b}
	if found != nil {
		d.findings = *found
	}
	defer func() {
		if r := recover(); r != nil { // from a type's own decoder
			err = fmt.Errorf("decoding a %T panicked: %v", into, r)
		}
		*d = decoder{}
		decoders.Put(d)
	}()
	if err := codecOf(p.Type().Elem()).decode(d, p.Elem()); err != nil {
		return err
	}
	if n := len(d.b); n > 0 {
		return fmt.Errorf("%d bytes after the value", n)
	}
	if found != nil {
		*found = d.findings
	}
	return nil
}

// placed is an error with the path of the field or element that caused it.
type placed struct {
	path string
	err  error
}

func (p *placed) Error() string { return p.path + ": " + p.err.Error() }
func (p *placed) Unwrap() error { return p.err }

// at adds the field, key or index in which an error occurred.
func at(name string, err error) error {
	p, ok := err.(*placed)
	if !ok {
		return &placed{name, err}
	}
	if !strings.HasPrefix(p.path, "[") {
		name += "."
	}
	p.path = name + p.path
	return p
}

// codec encodes and decodes the values of one type.
type codec struct {
	encode func(*encoder, reflect.Value) error
	decode func(*decoder, reflect.Value) error // into a variable that can be set
}

var codecs sync.Map // of reflect.Type to *codec

func codecOf(t reflect.Type) *codec {
	if c, ok := codecs.Load(t); ok {
		return c.(*codec)
	}
	b := builder{codecs: map[reflect.Type]*codec{}, shapes: map[reflect.Type]*shape{}}
	b.codec(t)
	for t, c := range b.codecs { // publish last: codecs of recursive types refer to each other
		codecs.LoadOrStore(t, c)
	}
	c, _ := codecs.Load(t)
	return c.(*codec)
}

// builder makes the codecs of a type and of the types within it.
type builder struct {
	codecs map[reflect.Type]*codec
	shapes map[reflect.Type]*shape
}

func (b *builder) codec(t reflect.Type) *codec {
	if c, ok := codecs.Load(t); ok {
		return c.(*codec)
	}
	if c, ok := b.codecs[t]; ok {
		return c
	}
	c := new(codec)
	b.codecs[t] = c
	if !b.special(c, t) {
		b.plain(c, t)
	}
	if isMessage(t) && !hasOwn(t) {
		addWireForm(c, t)
	}
	return c
}

// plain makes the codec of a type without an encoding of its own.
func (b *builder) plain(c *codec, t reflect.Type) {
	switch t.Kind() {
	case reflect.Bool:
		c.encode, c.decode = encodeBool, decodeBool
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		c.encode, c.decode = encodeInt, decodeInt
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		c.encode, c.decode = encodeUint, decodeUint
	case reflect.Float32:
		c.encode, c.decode = encodeFloat32, decodeFloat
	case reflect.Float64:
		c.encode, c.decode = encodeFloat64, decodeFloat
	case reflect.String:
		c.encode, c.decode = encodeString, decodeString
	case reflect.Interface:
		c.encode, c.decode = encodeInterface, decodeInterface
	case reflect.Pointer:
		elem := b.codec(t.Elem())
		c.encode, c.decode = elem.encodePointer, elem.decodePointer
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			c.encode, c.decode = encodeBytes, decodeBytes
			return
		}
		elem := b.codec(t.Elem())
		c.encode, c.decode = elem.encodeSlice, elem.decodeSlice
	case reflect.Array:
		if t.Elem().Kind() == reflect.Uint8 {
			c.encode, c.decode = encodeByteArray, decodeByteArray
			return
		}
		elem := b.codec(t.Elem())
		c.encode, c.decode = elem.encodeList, elem.decodeArray
	case reflect.Map:
		m := &mapCodec{key: b.codec(t.Key()), elem: b.codec(t.Elem()),
			text:   t.Key().Kind() == reflect.String && !hasOwn(t.Key()),
			binary: both(t.Key(), toBinary, fromBinary)}
		c.encode, c.decode = m.encode, m.decode
	case reflect.Struct:
		s := b.shape(t)
		c.encode, c.decode = s.encode, s.decode
	default:
		c.encode = func(_ *encoder, v reflect.Value) error {
			return fmt.Errorf("a %v has no encoding", v.Type())
		}
		c.decode = func(_ *decoder, v reflect.Value) error {
			return fmt.Errorf("a %v has no encoding", v.Type())
		}
	}
}
