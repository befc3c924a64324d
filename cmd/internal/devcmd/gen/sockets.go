package gen

import (
	"go/types"
	"reflect"

	"github.com/ringfence/ringfence/actor"
)

// socketMethods returns the names of the methods in set that handle sockets, and so are not
// callable. It reads the interfaces that actor.Define reads, and follows its rule: the methods of
// an interface count only together, and a SocketResumer must also be a SocketHandler.
func socketMethods(set *types.MethodSet) map[string]bool {
	names := map[string]bool{}
	for _, handler := range []reflect.Type{reflect.TypeFor[actor.SocketHandler](),
		reflect.TypeFor[actor.SocketResumer]()} {
		if !implements(set, handler) {
			break
		}
		for m := range handler.Methods() {
			names[m.Name] = true
		}
	}
	return names
}

func implements(set *types.MethodSet, handler reflect.Type) bool {
	for want := range handler.Methods() {
		if m := set.Lookup(nil, want.Name); m == nil || !identical(m.Type(), want.Type) {
			return false
		}
	}
	return true
}

// identical compares a type of the source with one of this program. It knows what the signatures of
// handlers have: functions, pointers and named types.
func identical(t types.Type, want reflect.Type) bool {
	switch t := types.Unalias(t).(type) {
	case *types.Signature:
		return want.Kind() == reflect.Func && t.Variadic() == want.IsVariadic() &&
			allIdentical(t.Params(), want.NumIn(), want.In) &&
			allIdentical(t.Results(), want.NumOut(), want.Out)
	case *types.Pointer:
		return want.Kind() == reflect.Pointer && identical(t.Elem(), want.Elem())
	case *types.Named:
		if t.Obj().Pkg() == nil { // error
			return want.PkgPath() == "" && t.Obj().Name() == want.Name()
		}
		return isNamed(t, want.PkgPath(), want.Name())
	}
	return false
}

func allIdentical(list *types.Tuple, n int, want func(int) reflect.Type) bool {
	if list.Len() != n {
		return false
	}
	for i := range n {
		if !identical(list.At(i).Type(), want(i)) {
			return false
		}
	}
	return true
}
