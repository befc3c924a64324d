package hosting

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/internal/private"
)

// Handler is one method in the table of [DefineTable].
type Handler[T any] struct {
	// Call runs the method on an object. arg is one well-formed value in the encoding e, which is
	// msgpack or JSON, or nil if the caller sent none. The result must have the same encoding. nil
	// stands for that encoding's null. Neither is copied, so neither may ever change.
	Call func(ctx context.Context, object T, method string, e codec.Encoding,
		arg []byte) ([]byte, error)
	// Argument and Result are JSON Schemas for OpenAPI and the console. Calls are not checked
	// against them. nil allows any value.
	Argument, Result json.RawMessage
}

// DefineTable makes a class whose methods take and return encoded values. It is for packages that
// add a new kind of class, such as one in another language.
//
// The handler with the name "" serves all names that the table lacks. As with Define, T handles
// alarms and WebSockets if it has the methods for that. Its other methods cannot be called.
func DefineTable[T any](name string, newT func(context.Context, *actor.State) (T, error),
	table map[string]Handler[T], opts ...actor.ClassOption) actor.Class {
	var methods []*private.Method
	var errs []error
	for method, h := range table {
		var why string
		switch {
		case method != "" && !private.IsMethodName(method):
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
		call := func(ctx context.Context, object any, method string, e codec.Encoding,
			arg []byte) ([]byte, error) {
			return h.Call(ctx, object.(T), method, e, arg)
		}
		handler := &private.Handler{Call: call, Argument: h.Argument, Result: h.Result}
		methods = append(methods, &private.Method{Name: method, Arg: anyType, Result: anyType,
			Class: name, Handler: handler})
	}

	setTable := func(o *ClassOptions) {
		o.Table = &private.Table{Methods: methods, Err: errors.Join(errs...)}
	}
	class := actor.Define(name, newT, append(slices.Clip(opts), setTable)...)
	for _, m := range methods {
		m.Handler.TakesSeveral = ClassOf(class).Options().Family != nil
	}
	return class
}

var anyType = reflect.TypeFor[any]()

func isSchema(b json.RawMessage) bool {
	return b == nil || json.Unmarshal(b, new(map[string]any)) == nil
}

// Schemas returns those of the method's [Handler], or nil.
func (m *Method) Schemas() (argument, result json.RawMessage) {
	if m.Handler == nil {
		return nil, nil
	}
	return m.Handler.Argument, m.Handler.Result
}

// keepEncoded is Decode for a handler. It refuses what a Go method with an argument of type any
// would, so a handler's own decoder meets no unbounded input.
func (m *Method) keepEncoded(e codec.Encoding, b []byte,
	skim func(codec.Encoding, reflect.Type, []byte) error) (arg Arg, _ *actor.Error) {
	if e == codec.EncodingNone || len(b) == 0 {
		return arg, nil
	}

	values := [][]byte{b}
	if several := codec.SplitArguments(b); several != nil && e == codec.EncodingJSON &&
		m.Handler.TakesSeveral {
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
	arg.scalar.Bytes = b
	return arg, nil
}

func checkEncoded(e codec.Encoding, b []byte) error {
	if e == codec.EncodingJSON {
		return e.Decode(b, new(json.RawMessage))
	}
	return e.Decode(b, new(codec.SharedRaw))
}

func (m *Method) callHandler(ctx context.Context, in Instance, arg Arg,
	e codec.Encoding) ([]byte, codec.Encoding, error) {
	if e != codec.EncodingJSON {
		e = codec.EncodingMsgpack
	}
	b, err := m.Handler.Call(ctx, in.Value(), m.Name, e, arg.scalar.Bytes)
	if err = failure(err); err != nil {
		return nil, codec.EncodingNone, err
	}
	if len(b) == 0 {
		b, err = e.Encode(nil)
	} else {
		err = checkEncoded(e, b)
	}
	if err != nil {
		return nil, codec.EncodingNone, m.unencodable(err)
	}
	return b, e, nil
}
