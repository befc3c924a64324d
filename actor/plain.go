package actor

import (
	"context"
	"fmt"
	"reflect"
)

// Most methods take and return nothing, a number, a string or bytes. This file calls them without
// reflection or an encoder, which is faster. Tests check that the result is the same.

// scalar is an argument or a result of a common type.
type scalar struct {
	kind scalarKind
	t    bool
	n    int64
	s    string
	b    []byte
}

type scalarKind uint8

const (
	scalarInt scalarKind = iota + 1
	scalarString
	scalarBytes
	scalarBool
)

// plain is a method whose types are common. arg is 0 if it takes no argument. call is nil for other
// methods.
type plain struct {
	arg  scalarKind
	call func(ctx context.Context, in any, arg scalar) (scalar, error)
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
		plainWith[T](f, scalarInt, func(a scalar) int64 { return a.n }),
		plainWith[T](f, scalarString, func(a scalar) string { return a.s }),
		plainWith[T](f, scalarBytes, func(a scalar) []byte { return a.b }),
	} {
		if p.call != nil {
			return p
		}
	}
	return plainWithout[T](f)
}

// plainWith is plainOf for methods with an argument of type A.
func plainWith[T, A any](fn any, kind scalarKind, arg func(scalar) A) plain {
	switch f := fn.(type) {
	case func(T, context.Context, A) error:
		return plain{kind, func(ctx context.Context, in any, a scalar) (scalar, error) {
			return scalar{}, f(in.(T), ctx, arg(a))
		}}
	case func(T, context.Context, A) (int64, error):
		return plain{kind, func(ctx context.Context, in any, a scalar) (scalar, error) {
			v, err := f(in.(T), ctx, arg(a))
			return scalar{kind: scalarInt, n: v}, err
		}}
	case func(T, context.Context, A) (string, error):
		return plain{kind, func(ctx context.Context, in any, a scalar) (scalar, error) {
			v, err := f(in.(T), ctx, arg(a))
			return scalar{kind: scalarString, s: v}, err
		}}
	case func(T, context.Context, A) ([]byte, error):
		return plain{kind, func(ctx context.Context, in any, a scalar) (scalar, error) {
			v, err := f(in.(T), ctx, arg(a))
			return scalar{kind: scalarBytes, b: v}, err
		}}
	case func(T, context.Context, A) (bool, error):
		return plain{kind, func(ctx context.Context, in any, a scalar) (scalar, error) {
			v, err := f(in.(T), ctx, arg(a))
			return scalar{kind: scalarBool, t: v}, err
		}}
	}
	return plain{}
}

// plainWithout is plainOf for methods without an argument.
func plainWithout[T any](fn any) plain {
	switch f := fn.(type) {
	case func(T, context.Context) error:
		return plain{0, func(ctx context.Context, in any, _ scalar) (scalar, error) {
			return scalar{}, f(in.(T), ctx)
		}}
	case func(T, context.Context) (int64, error):
		return plain{0, func(ctx context.Context, in any, _ scalar) (scalar, error) {
			v, err := f(in.(T), ctx)
			return scalar{kind: scalarInt, n: v}, err
		}}
	case func(T, context.Context) (string, error):
		return plain{0, func(ctx context.Context, in any, _ scalar) (scalar, error) {
			v, err := f(in.(T), ctx)
			return scalar{kind: scalarString, s: v}, err
		}}
	case func(T, context.Context) ([]byte, error):
		return plain{0, func(ctx context.Context, in any, _ scalar) (scalar, error) {
			v, err := f(in.(T), ctx)
			return scalar{kind: scalarBytes, b: v}, err
		}}
	case func(T, context.Context) (bool, error):
		return plain{0, func(ctx context.Context, in any, _ scalar) (scalar, error) {
			v, err := f(in.(T), ctx)
			return scalar{kind: scalarBool, t: v}, err
		}}
	}
	return plain{}
}

// callPlain is Call for plain methods.
func (m *Method) callPlain(ctx context.Context, in Instance, arg scalar,
	e Encoding) ([]byte, Encoding, error) {
	r, err := m.plain.call(ctx, in.v.Interface(), arg)
	if err = failure(err); err != nil {
		return nil, EncodingNone, err
	}
	switch {
	case r.kind == 0:
		return nil, EncodingNone, nil
	case e != EncodingJSON:
		return r.appendTo(nil), EncodingMsgpack, nil
	}
	b, err := encode(e, r.value())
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

func (v *scalar) value() any {
	switch v.kind {
	case scalarInt:
		return v.n
	case scalarString:
		return v.s
	case scalarBytes:
		return v.b
	}
	return v.t
}

// scalarOf returns v as a scalar. ok is false if its type is not common.
func scalarOf(v any) (s scalar, ok bool) {
	switch v := v.(type) {
	case int64:
		return scalar{kind: scalarInt, n: v}, true
	case int:
		return scalar{kind: scalarInt, n: int64(v)}, true
	case string:
		return scalar{kind: scalarString, s: v}, true
	case []byte:
		return scalar{kind: scalarBytes, b: v}, true
	case bool:
		return scalar{kind: scalarBool, t: v}, true
	}
	return scalar{}, false
}

// appendTo appends the value as the encoder would.
func (v *scalar) appendTo(b []byte) []byte {
	switch v.kind {
	case scalarInt:
		return appendInt(b, v.n)
	case scalarBool:
		if v.t {
			return append(b, 0xc3)
		}
		return append(b, 0xc2)
	case scalarString:
		if b == nil {
			b = make([]byte, 0, len(v.s)+5)
		}
		return appendString(b, v.s)
	}
	if b == nil {
		b = make([]byte, 0, len(v.b)+5)
	}
	return appendBytes(b, v.b)
}

// read reads b if it is exactly one value of the kind, as appendTo writes it. The decoder reads
// everything else.
func (v *scalar) read(k scalarKind, b []byte) (ok bool) {
	switch k {
	case scalarInt:
		v.n, ok = readInt(b)
	case scalarString:
		var raw []byte
		if raw, ok = readBlob(b, 0xd9); ok {
			v.s = string(raw)
		}
	case scalarBytes:
		var raw []byte
		if raw, ok = readBlob(b, 0xc4); ok {
			v.b = append(make([]byte, 0, len(raw)), raw...)
		}
	}
	if ok {
		v.kind = k
	}
	return ok
}

// readInto reads b into a pointer to a value of a common type. The decoder reads everything else.
func readInto(b []byte, into any) (ok bool) {
	switch p := into.(type) {
	case *int64:
		if n, ok := readInt(b); ok && p != nil {
			*p = n
			return true
		}
	case *int:
		if n, ok := readInt(b); ok && p != nil && int64(int(n)) == n {
			*p = int(n)
			return true
		}
	case *bool:
		if len(b) == 1 && b[0]&^1 == 0xc2 && p != nil {
			*p = b[0] == 0xc3
			return true
		}
	case *string:
		if raw, ok := readBlob(b, 0xd9); ok && p != nil {
			*p = string(raw)
			return true
		}
	case *[]byte:
		if raw, ok := readBlob(b, 0xc4); ok && p != nil {
			// Never reuse the old array: it may be shared.
			*p = append(make([]byte, 0, len(raw)), raw...)
			return true
		}
	}
	return false
}
