package actor

import (
	"context"
	"fmt"
	"reflect"

	"github.com/ringfence/ringfence/actor/codec"
)

// Most methods take and return nothing, a number, a string or bytes. This file calls them without
// reflection or an encoder, which is faster. Tests check that the result is the same.

// plain is a method whose types are common. arg is 0 if it takes no argument. call is nil for other
// methods.
type plain struct {
	arg  codec.Kind
	call func(ctx context.Context, in any, arg codec.Scalar) (codec.Scalar, error)
}

// plainOf returns the plain form of fn, a method with its receiver of type T as the first
// parameter.
func plainOf[T any](fn reflect.Value) plain {
	// Only a pointer can be put into an any without allocating.
	if !fn.IsValid() || reflect.TypeFor[T]().Kind() != reflect.Pointer {
		return plain{}
	}
	f := fn.Interface()
	for _, p := range []plain{
		plainWith[T](f, codec.Int, func(a codec.Scalar) int64 { return a.Int }),
		plainWith[T](f, codec.String, func(a codec.Scalar) string { return a.String }),
		plainWith[T](f, codec.Bytes, func(a codec.Scalar) []byte { return a.Bytes }),
	} {
		if p.call != nil {
			return p
		}
	}
	return plainWithout[T](f)
}

// plainWith is plainOf for methods with an argument of type A.
func plainWith[T, A any](fn any, kind codec.Kind, arg func(codec.Scalar) A) plain {
	switch f := fn.(type) {
	case func(T, context.Context, A) error:
		return plain{kind, func(ctx context.Context, in any, a codec.Scalar) (codec.Scalar, error) {
			return codec.Scalar{}, f(in.(T), ctx, arg(a))
		}}
	case func(T, context.Context, A) (int64, error):
		return plain{kind, func(ctx context.Context, in any, a codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx, arg(a))
			return codec.Scalar{Kind: codec.Int, Int: v}, err
		}}
	case func(T, context.Context, A) (string, error):
		return plain{kind, func(ctx context.Context, in any, a codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx, arg(a))
			return codec.Scalar{Kind: codec.String, String: v}, err
		}}
	case func(T, context.Context, A) ([]byte, error):
		return plain{kind, func(ctx context.Context, in any, a codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx, arg(a))
			return codec.Scalar{Kind: codec.Bytes, Bytes: v}, err
		}}
	case func(T, context.Context, A) (bool, error):
		return plain{kind, func(ctx context.Context, in any, a codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx, arg(a))
			return codec.Scalar{Kind: codec.Bool, Bool: v}, err
		}}
	}
	return plain{}
}

// plainWithout is plainOf for methods without an argument.
func plainWithout[T any](fn any) plain {
	switch f := fn.(type) {
	case func(T, context.Context) error:
		return plain{0, func(ctx context.Context, in any, _ codec.Scalar) (codec.Scalar, error) {
			return codec.Scalar{}, f(in.(T), ctx)
		}}
	case func(T, context.Context) (int64, error):
		return plain{0, func(ctx context.Context, in any, _ codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx)
			return codec.Scalar{Kind: codec.Int, Int: v}, err
		}}
	case func(T, context.Context) (string, error):
		return plain{0, func(ctx context.Context, in any, _ codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx)
			return codec.Scalar{Kind: codec.String, String: v}, err
		}}
	case func(T, context.Context) ([]byte, error):
		return plain{0, func(ctx context.Context, in any, _ codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx)
			return codec.Scalar{Kind: codec.Bytes, Bytes: v}, err
		}}
	case func(T, context.Context) (bool, error):
		return plain{0, func(ctx context.Context, in any, _ codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx)
			return codec.Scalar{Kind: codec.Bool, Bool: v}, err
		}}
	}
	return plain{}
}

// callPlain is Call for plain methods.
func (m *Method) callPlain(ctx context.Context, in Instance, arg codec.Scalar,
	e Encoding) ([]byte, Encoding, error) {
	r, err := m.plain.call(ctx, in.v.Interface(), arg)
	if err = failure(err); err != nil {
		return nil, EncodingNone, err
	}
	switch {
	case r.Kind == 0:
		return nil, EncodingNone, nil
	case e != EncodingJSON:
		return r.Append(nil), EncodingMsgpack, nil
	}
	b, err := encode(e, r.Value())
	if err != nil {
		return nil, EncodingNone, m.unencodable(err)
	}
	return b, e, nil
}

func (m *Method) unencodable(err error) *Error {
	return &Error{Code: CodeInternal, Outcome: Ran, Remote: true,
		Message: fmt.Sprintf("method %s of class %s returned a %v that cannot be encoded: %v",
			m.Name, m.class, m.Result, err)}
}
