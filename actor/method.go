package actor

import (
	"context"
	"fmt"
	"reflect"

	"github.com/ringfence/ringfence/actor/codec"
)

// Method is a method of a class that can be called. For hosts.
type Method struct {
	Name   string
	Arg    reflect.Type // nil if the method takes no argument
	Result reflect.Type // nil if the method returns no value
	class  string
	index  int
	// fn takes the receiver as its first parameter. It is not valid if the class's type is an
	// interface.
	fn    reflect.Value
	plain plain // calls the method without reflection, if its types are common
	// handler is set if the method comes from DefineTable. Arg and Result are then the type any.
	handler *handler
}

var (
	contextType = reflect.TypeFor[context.Context]()
	errorType   = reflect.TypeFor[error]()
)

// newMethod checks one exported method. It returns nil without an error if the first parameter is
// not a context.
func newMethod(class string, typ reflect.Type, rm reflect.Method) (*Method, error) {
	if !rm.IsExported() { // only an interface has such methods
		return nil, nil
	}
	f := rm.Type
	first := 1 // the receiver
	if typ.Kind() == reflect.Interface {
		first = 0
	}
	if f.NumIn() <= first || f.In(first) != contextType {
		return nil, nil
	}
	bad := func(why string) (*Method, error) {
		return nil, fmt.Errorf("class %s: method %s %s: want func(ctx context.Context [, arg "+
			"A]) ([R,] error); to hide it from callers, remove the context parameter",
			class, rm.Name, why)
	}
	m := &Method{Name: rm.Name, class: class, index: rm.Index, fn: rm.Func}
	switch n := f.NumIn() - first; {
	case f.IsVariadic():
		return bad("is variadic")
	case n > 2:
		return bad(fmt.Sprintf("takes %d arguments (make them one struct)", n-1))
	case n == 2:
		m.Arg = f.In(first + 1)
	}
	switch n := f.NumOut(); {
	case n == 0 || f.Out(n-1) != errorType:
		return bad("does not return an error last")
	case n > 2:
		return bad(fmt.Sprintf("returns %d values before the error", n-1))
	case n == 2:
		m.Result = f.Out(0)
	}
	if m.Arg != nil && !travels(m.Arg) {
		return bad(fmt.Sprintf("takes a %v, which cannot be sent", m.Arg))
	}
	if m.Result != nil && !travels(m.Result) {
		return bad(fmt.Sprintf("returns a %v, which cannot be sent", m.Result))
	}
	return m, nil
}

func takesContext(f reflect.Type) bool {
	for in := range f.Ins() {
		if in == contextType {
			return true
		}
	}
	return false
}

func travels(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Chan, reflect.Func, reflect.UnsafePointer:
		return false
	}
	return true
}

// Arg is a decoded argument. For hosts.
type Arg struct {
	v      reflect.Value
	scalar codec.Scalar
}

// Decode decodes the method's argument. skim, if not nil, first rejects input that is unsafe to
// decode. The argument shares nothing with b. After an error the method has not run.
func (m *Method) Decode(e Encoding, b []byte,
	skim func(Encoding, reflect.Type, []byte) error) (arg Arg, err *Error) {
	given := e != EncodingNone && len(b) > 0
	switch {
	case m.handler != nil:
		return m.keepEncoded(e, b, skim)
	case m.Arg == nil && given && !isNil(e, b):
		return arg, m.bad("takes no argument, but one was sent")
	case m.Arg == nil:
		return arg, nil
	// A nil any is sent as no argument.
	case !given && m.Arg.Kind() == reflect.Interface:
		return Arg{v: reflect.Zero(m.Arg)}, nil
	case !given:
		return arg, m.bad(fmt.Sprintf("wants an argument of type %v, and none was sent", m.Arg))
	}
	if e == EncodingMsgpack && m.plain.arg != 0 && arg.scalar.Read(m.plain.arg, b) {
		return arg, nil
	}
	// A type's custom decoder is user code, and may panic.
	defer func() {
		if r := recover(); r != nil {
			err = m.bad(fmt.Sprintf("cannot read its argument of type %v: panic: %v", m.Arg, r))
		}
	}()
	if skim != nil && (e == EncodingMsgpack || e == EncodingJSON) {
		if e := skim(e, m.Arg, b); e != nil {
			return arg, m.bad(fmt.Sprintf("cannot read its argument of type %v: %v", m.Arg, e))
		}
	}
	p := reflect.New(m.Arg)
	if e := decode(e, b, p.Interface()); e != nil {
		return arg, m.bad(fmt.Sprintf("cannot read its argument of type %v: %v", m.Arg, e))
	}
	return Arg{v: p.Elem()}, nil
}

func isNil(e Encoding, b []byte) bool {
	return e == EncodingMsgpack && len(b) == 1 && b[0] == 0xc0 ||
		e == EncodingJSON && string(b) == "null"
}

func (m *Method) bad(why string) *Error {
	return &Error{Code: CodeBadArgument, Outcome: DidNotRun,
		Message: fmt.Sprintf("method %s of class %s %s", m.Name, m.class, why)}
}

// Call runs the method. err is what the method returned, or says that its result cannot be encoded.
// The result has the encoding of the call, or msgpack if the call had no argument. It is
// EncodingNone if the method returns no value.
func (m *Method) Call(ctx context.Context, in Instance, arg Arg,
	e Encoding) (result []byte, _ Encoding, err error) {
	if m.handler != nil {
		return m.callHandler(ctx, in, arg, e)
	}
	if m.plain.call != nil && (m.Arg == nil || arg.scalar.Kind != 0) {
		return m.callPlain(ctx, in, arg.scalar, e)
	}
	return m.callAny(ctx, in, arg, e)
}

func (m *Method) callAny(ctx context.Context, in Instance, arg Arg,
	e Encoding) (result []byte, _ Encoding, err error) {
	args := append(make([]reflect.Value, 0, 3), in.v, reflect.ValueOf(&ctx).Elem())
	if m.Arg != nil {
		args = append(args, arg.v)
	}
	var out []reflect.Value
	if m.fn.IsValid() {
		out = m.fn.Call(args)
	} else {
		out = in.v.Method(m.index).Call(args[1:])
	}
	if v := out[len(out)-1]; !v.IsNil() {
		if err := failure(v.Interface().(error)); err != nil {
			return nil, EncodingNone, err
		}
	}
	if m.Result == nil {
		return nil, EncodingNone, nil
	}
	value := out[0].Interface()
	if e != EncodingJSON {
		e = EncodingMsgpack
	} else if m.Result.Kind() == reflect.Interface {
		value = codec.BytesIfNotText(value)
	}
	b, err := encode(e, value)
	if err != nil {
		return nil, EncodingNone, m.unencodable(err)
	}
	return b, e, nil
}
