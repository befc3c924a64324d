package actor

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/token"
	"reflect"

	"github.com/ringfence/ringfence/actor/codec"
)

// Handler is one method in the table of [DefineTable].
type Handler[T any] struct {
	// Call runs the method on an object. arg is one well-formed value in the encoding e, which is
	// msgpack or JSON, or nil if the caller sent none. The result must have the same encoding. nil
	// stands for that encoding's null.
	Call func(ctx context.Context, object T, method string, e Encoding, arg []byte) ([]byte, error)
	// Argument and Result are JSON Schemas for OpenAPI and the console. Calls are not checked
	// against them. nil allows any value.
	Argument, Result json.RawMessage
}

// DefineTable makes a class whose methods take and return encoded values. It is for packages that
// add a new kind of class, such as one in another language. Applications use [Define].
//
// The handler with the name "" serves all names that the table lacks. As with Define, T handles
// alarms and WebSockets if it has the methods for that. Its other methods cannot be called.
func DefineTable[T any](name string, newT func(context.Context, *State) (T, error),
	table map[string]Handler[T], opts ...ClassOption) Class {
	var methods []*Method
	var errs []error
	for method, h := range table {
		var why string
		switch {
		case method != "" && !isMethodName(method):
			why = "its name is reserved, or not an identifier"
		case h.Call == nil:
			why = "Call is nil"
		case !isSchema(h.Argument) || !isSchema(h.Result):
			why = "a schema is not a JSON object"
		}
		if why != "" {
			errs = append(errs, fmt.Errorf("class %s: invalid method %q: %s", name, method, why))
			continue
		}
		call := func(ctx context.Context, object any, method string, e Encoding,
			arg []byte) ([]byte, error) {
			return h.Call(ctx, object.(T), method, e, arg)
		}
		methods = append(methods, &Method{Name: method, Arg: anyType, Result: anyType, class: name,
			handler: &handler{call: call, argument: h.Argument, result: h.Result}})
	}

	class := define(name, newT, methods, errors.Join(errs...), opts)
	for _, m := range methods {
		m.handler.takesSeveral = class.Options().Family != nil
	}
	return class
}

// handler is a Handler without its type.
type handler struct {
	call             func(context.Context, any, string, Encoding, []byte) ([]byte, error)
	argument, result json.RawMessage
	takesSeveral     bool // see codec.JoinArguments
}

var anyType = reflect.TypeFor[any]()

// isMethodName keeps out the events that the host sends as calls: their names have a dot.
func isMethodName(name string) bool {
	return name != "Alarm" && (token.IsIdentifier(name) || token.IsKeyword(name))
}

func isSchema(b json.RawMessage) bool {
	return b == nil || json.Unmarshal(b, new(map[string]any)) == nil
}

// Schemas returns those of the method's [Handler], or nil. For hosts.
func (m *Method) Schemas() (argument, result json.RawMessage) {
	if m.handler == nil {
		return nil, nil
	}
	return m.handler.argument, m.handler.result
}

// keepEncoded is Decode for a handler. It refuses what a Go method with an argument of type any
// would, so a handler's own decoder meets no unbounded input.
func (m *Method) keepEncoded(e Encoding, b []byte,
	skim func(Encoding, reflect.Type, []byte) error) (arg Arg, _ *Error) {
	if e == EncodingNone || len(b) == 0 {
		return arg, nil
	}

	values := [][]byte{b}
	if several := codec.SplitArguments(b); several != nil && e == EncodingJSON &&
		m.handler.takesSeveral {
		values = several
	}
	for _, v := range values {
		err := checkEncoded(e, v)
		if err == nil && skim != nil {
			err = skim(e, anyType, v)
		}
		if err != nil {
			return arg, m.bad(fmt.Sprintf("cannot read its argument: %v", err))
		}
	}
	arg.scalar.Bytes = bytes.Clone(b)
	return arg, nil
}

func checkEncoded(e Encoding, b []byte) error {
	if e == EncodingJSON {
		return decode(e, b, new(json.RawMessage))
	}
	return decode(e, b, new(Raw))
}

func (m *Method) callHandler(ctx context.Context, in Instance, arg Arg,
	e Encoding) ([]byte, Encoding, error) {
	if e != EncodingJSON {
		e = EncodingMsgpack
	}
	b, err := m.handler.call(ctx, in.Value(), m.Name, e, arg.scalar.Bytes)
	if err = failure(err); err != nil {
		return nil, EncodingNone, err
	}
	if len(b) == 0 {
		b, err = encode(e, nil)
	} else {
		err = checkEncoded(e, b)
	}
	if err != nil {
		return nil, EncodingNone, m.unencodable(err)
	}
	return b, e, nil
}
