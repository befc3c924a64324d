package actor

import (
	"context"
	"fmt"
	"reflect"

	"github.com/ringfence/ringfence/actor/internal/private"
)

var (
	contextType = reflect.TypeFor[context.Context]()
	errorType   = reflect.TypeFor[error]()
)

// newMethod checks one exported method. It returns nil without an error if the first parameter is
// not a context.
func newMethod(class string, typ reflect.Type, rm reflect.Method) (*private.Method, error) {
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
	bad := func(why string) (*private.Method, error) {
		return nil, fmt.Errorf("class %s: method %s %s: want func(ctx context.Context [, arg "+
			"A]) ([R,] error); to hide it from callers, remove the context parameter",
			class, rm.Name, why)
	}
	m := &private.Method{Name: rm.Name, Class: class, Index: rm.Index, Func: rm.Func}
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
