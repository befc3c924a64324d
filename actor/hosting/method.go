package hosting

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/internal/private"
)

// Method is a callable method of a class.
type Method private.Method

// Arg is a decoded argument.
type Arg struct {
	v      reflect.Value
	scalar codec.Scalar
}

// Decode decodes the method's argument. skim, if not nil, first rejects input that is unsafe to
// decode. The argument shares nothing with b, except in a [Handler] or in codec's shared types.
// After an error the method has not run.
func (m *Method) Decode(e codec.Encoding, b []byte,
	skim func(codec.Encoding, reflect.Type, []byte) error) (arg Arg, err *actor.Error) {
	given := e != codec.EncodingNone && len(b) > 0
	switch {
	case m.Handler != nil:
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
	if e == codec.EncodingMsgpack && m.Plain.Arg != 0 && arg.scalar.Read(m.Plain.Arg, b) {
		return arg, nil
	}
	// A type's custom decoder is user code, and may panic.
	defer func() {
		if r := recover(); r != nil {
			err = m.bad(fmt.Sprintf("cannot read its argument of type %v: panic: %v", m.Arg, r))
		}
	}()
	if skim != nil && (e == codec.EncodingMsgpack || e == codec.EncodingJSON) {
		if e := skim(e, m.Arg, b); e != nil {
			return arg, m.bad(fmt.Sprintf("cannot read its argument of type %v: %v", m.Arg, e))
		}
	}
	p := reflect.New(m.Arg)
	if e := e.Decode(b, p.Interface()); e != nil {
		return arg, m.bad(fmt.Sprintf("cannot read its argument of type %v: %v", m.Arg, e))
	}
	return Arg{v: p.Elem()}, nil
}

func isNil(e codec.Encoding, b []byte) bool {
	return e == codec.EncodingMsgpack && len(b) == 1 && b[0] == 0xc0 ||
		e == codec.EncodingJSON && string(b) == "null"
}

func (m *Method) bad(why string) *actor.Error {
	return &actor.Error{Code: actor.CodeBadArgument, Outcome: actor.DidNotRun,
		Message: fmt.Sprintf("method %s of class %s %s", m.Name, m.Class, why)}
}

// CheckJSON finds mistakes in a hand-written argument. Decode accepts some of them, as
// encoding/json does: null for a number, string or boolean, and fields that the method does not
// know. Programs may send these, because a caller may be newer than the class. CheckJSON also
// reports other errors, because its messages name the field, the value and the expected form.
func (m *Method) CheckJSON(arg []byte) error {
	if m.Arg == nil || !json.Valid(arg) {
		return nil // Decode reports this error
	}
	return codec.CheckJSON(m.Arg, arg)
}

// Call runs the method. err is what the method returned, or says that its result cannot be encoded.
// The result has the encoding of the call, or msgpack if the call had no argument. It is
// codec.EncodingNone if the method returns no value.
func (m *Method) Call(ctx context.Context, in Instance, arg Arg,
	e codec.Encoding) (result []byte, _ codec.Encoding, err error) {
	if m.Handler != nil {
		return m.callHandler(ctx, in, arg, e)
	}
	if m.Plain.Call != nil && (m.Arg == nil || arg.scalar.Kind != 0) {
		return m.callPlain(ctx, in, arg.scalar, e)
	}
	return m.callAny(ctx, in, arg, e)
}

func (m *Method) callAny(ctx context.Context, in Instance, arg Arg,
	e codec.Encoding) (result []byte, _ codec.Encoding, err error) {
	args := append(make([]reflect.Value, 0, 3), in.v, reflect.ValueOf(&ctx).Elem())
	if m.Arg != nil {
		args = append(args, arg.v)
	}
	var out []reflect.Value
	if m.Func.IsValid() {
		out = m.Func.Call(args)
	} else {
		out = in.v.Method(m.Index).Call(args[1:])
	}
	if v := out[len(out)-1]; !v.IsNil() {
		if err := failure(v.Interface().(error)); err != nil {
			return nil, codec.EncodingNone, err
		}
	}
	if m.Result == nil {
		return nil, codec.EncodingNone, nil
	}
	value := out[0].Interface()
	if e != codec.EncodingJSON {
		e = codec.EncodingMsgpack
	} else if m.Result.Kind() == reflect.Interface {
		value = codec.BytesIfNotText(value)
	}
	b, err := e.Encode(value)
	if err != nil {
		return nil, codec.EncodingNone, m.unencodable(err)
	}
	return b, e, nil
}

// callPlain is Call for plain methods.
func (m *Method) callPlain(ctx context.Context, in Instance, arg codec.Scalar,
	e codec.Encoding) ([]byte, codec.Encoding, error) {
	r, err := m.Plain.Call(ctx, in.v.Interface(), arg)
	if err = failure(err); err != nil {
		return nil, codec.EncodingNone, err
	}
	switch {
	case r.Kind == 0:
		return nil, codec.EncodingNone, nil
	case e != codec.EncodingJSON:
		return r.Append(nil), codec.EncodingMsgpack, nil
	}
	b, err := e.Encode(r.Value())
	if err != nil {
		return nil, codec.EncodingNone, m.unencodable(err)
	}
	return b, e, nil
}

func (m *Method) unencodable(err error) *actor.Error {
	return &actor.Error{Code: actor.CodeInternal, Outcome: actor.Ran, Remote: true,
		Message: fmt.Sprintf("method %s of class %s returned a %v that cannot be encoded: %v",
			m.Name, m.Class, m.Result, err)}
}
