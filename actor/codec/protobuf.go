package codec

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// A message of Protocol Buffers is encoded as the struct that it is, because data has that form. If
// the struct cannot be, as with a oneof, the outermost message becomes its wire bytes.

// isMessage reports whether t is a generated message. A struct that embeds one has its methods too,
// but its wire bytes would lack the other fields.
func isMessage(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.NumField() > 0 && t.Field(0).Name == "state" &&
		reflect.PointerTo(t).Implements(reflect.TypeFor[proto.Message]())
}

type messageCodec struct {
	fields   codec // the encoding as a struct
	isOpaque bool  // its fields are hidden, though some of its bookkeeping is not
	hasJSON  bool  // fields may write JSON as bytes: see jsonMethods
}

// addWireForm lets c, the codec of a message, fall back on wire bytes.
func addWireForm(c *codec, t reflect.Type) {
	m := &messageCodec{fields: *c, hasJSON: both(t, toJSON, fromJSON)}
	for f := range t.Fields() {
		m.isOpaque = m.isOpaque || strings.HasPrefix(f.Name, "xxx_hidden_")
	}
	c.encode, c.decode = m.encode, m.decode
}

func (m *messageCodec) encode(e *encoder, v reflect.Value) error {
	before, err := *e, errHollow
	if !m.isOpaque {
		e.inMessage = true
		err = m.fields.encode(e, v)
		e.inMessage = before.inMessage
	}
	// In an any, the bytes would come back as text.
	if err == nil || before.inMessage || before.loose || errors.Is(err, errNesting) {
		return err
	}

	message := pointer(v).(proto.Message)
	if !fitsDepth(message.ProtoReflect(), maxMessageDepth) {
		return fmt.Errorf("it is nested deeper than %d, or leads back to itself", maxMessageDepth)
	}

	before.b = e.b[:len(before.b)]
	*e = before
	wire, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte{}, message)
	e.b = appendBytes(e.b, wire)
	return err
}

func (m *messageCodec) decode(d *decoder, v reflect.Value) error {
	if c, err := d.peek(); err != nil || !isBytes(c) {
		return m.fields.decode(d, v)
	}

	start := d.b
	wire, err := d.blob()
	if err != nil {
		return err
	}
	if m.hasJSON && json.Valid(wire) { // the wire bytes of such types have control characters
		d.b = start
		return m.fields.decode(d, v)
	}

	message := v.Addr().Interface().(proto.Message)
	err = proto.Unmarshal(wire, message)
	if err == nil && d.track && hasUnknown(message) {
		d.unread.add(v.Type(), start)
	}
	return err
}

// hasUnknown reports whether a message has unknown fields, at any depth.
func hasUnknown(m proto.Message) (found bool) {
	_ = protorange.Range(m.ProtoReflect(), func(p protopath.Values) error {
		found = found || p.Index(-1).Step.Kind() == protopath.UnknownAccessStep
		return nil
	})
	return found
}

// maxMessageDepth is half of what the library reads, which also counts the entries of maps.
const maxMessageDepth = 5000

// fitsDepth reports whether a message is at most so deep. A cycle would overflow the library's
// stack.
func fitsDepth(m protoreflect.Message, depth int) (fits bool) {
	fits = depth > 0
	visit := func(v protoreflect.Value) bool {
		inner, ok := v.Interface().(protoreflect.Message)
		fits = fits && (!ok || fitsDepth(inner, depth-1))
		return fits && ok
	}

	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.IsMap():
			v.Map().Range(func(_ protoreflect.MapKey, v protoreflect.Value) bool { return visit(v) })
		case f.IsList():
			for i := 0; i < v.List().Len() && visit(v.List().Get(i)); i++ {
			}
		default:
			visit(v)
		}
		return fits
	})
	return fits
}

// isOneof reports whether t is the interface that is generated for a oneof.
func isOneof(t reflect.Type) bool {
	return t.NumMethod() > 0 && strings.HasPrefix(t.Name(), "is") && strings.Contains(t.Name(), "_")
}
