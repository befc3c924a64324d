package actor

import (
	"context"
	"reflect"

	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/internal/private"
)

// Most methods take and return nothing, a number, a string or bytes. This file prepares calls
// without reflection or an encoder, which are faster. Tests check that the result is the same.

// plainOf returns the plain form of fn, a method with its receiver of type T as the first
// parameter.
func plainOf[T any](fn reflect.Value) private.Plain {
	// Only a pointer can be put into an any without allocating.
	if !fn.IsValid() || reflect.TypeFor[T]().Kind() != reflect.Pointer {
		return private.Plain{}
	}
	f := fn.Interface()
	for _, p := range []private.Plain{
		plainWith[T](f, codec.Int, func(a codec.Scalar) int64 { return a.Int }),
		plainWith[T](f, codec.String, func(a codec.Scalar) string { return a.String }),
		plainWith[T](f, codec.Bytes, func(a codec.Scalar) []byte { return a.Bytes }),
	} {
		if p.Call != nil {
			return p
		}
	}
	return plainWithout[T](f)
}

// plainWith is plainOf for methods with an argument of type A.
func plainWith[T, A any](fn any, kind codec.Kind, arg func(codec.Scalar) A) private.Plain {
	var call func(context.Context, any, codec.Scalar) (codec.Scalar, error)
	switch f := fn.(type) {
	case func(T, context.Context, A) error:
		call = func(ctx context.Context, in any, a codec.Scalar) (codec.Scalar, error) {
			return codec.Scalar{}, f(in.(T), ctx, arg(a))
		}
	case func(T, context.Context, A) (int64, error):
		call = func(ctx context.Context, in any, a codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx, arg(a))
			return codec.Scalar{Kind: codec.Int, Int: v}, err
		}
	case func(T, context.Context, A) (string, error):
		call = func(ctx context.Context, in any, a codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx, arg(a))
			return codec.Scalar{Kind: codec.String, String: v}, err
		}
	case func(T, context.Context, A) ([]byte, error):
		call = func(ctx context.Context, in any, a codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx, arg(a))
			return codec.Scalar{Kind: codec.Bytes, Bytes: v}, err
		}
	case func(T, context.Context, A) (bool, error):
		call = func(ctx context.Context, in any, a codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx, arg(a))
			return codec.Scalar{Kind: codec.Bool, Bool: v}, err
		}
	}
	return private.Plain{Arg: kind, Call: call}
}

// plainWithout is plainOf for methods without an argument.
func plainWithout[T any](fn any) private.Plain {
	var call func(context.Context, any, codec.Scalar) (codec.Scalar, error)
	switch f := fn.(type) {
	case func(T, context.Context) error:
		call = func(ctx context.Context, in any, _ codec.Scalar) (codec.Scalar, error) {
			return codec.Scalar{}, f(in.(T), ctx)
		}
	case func(T, context.Context) (int64, error):
		call = func(ctx context.Context, in any, _ codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx)
			return codec.Scalar{Kind: codec.Int, Int: v}, err
		}
	case func(T, context.Context) (string, error):
		call = func(ctx context.Context, in any, _ codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx)
			return codec.Scalar{Kind: codec.String, String: v}, err
		}
	case func(T, context.Context) ([]byte, error):
		call = func(ctx context.Context, in any, _ codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx)
			return codec.Scalar{Kind: codec.Bytes, Bytes: v}, err
		}
	case func(T, context.Context) (bool, error):
		call = func(ctx context.Context, in any, _ codec.Scalar) (codec.Scalar, error) {
			v, err := f(in.(T), ctx)
			return codec.Scalar{Kind: codec.Bool, Bool: v}, err
		}
	}
	return private.Plain{Call: call}
}
