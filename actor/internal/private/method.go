package private

import (
	"context"
	"encoding/json"
	"go/token"
	"reflect"

	"github.com/ringfence/ringfence/actor/codec"
)

// Method is a callable method of a class.
type Method struct {
	Name   string
	Arg    reflect.Type // nil if the method takes no argument
	Result reflect.Type // nil if the method returns no value
	Class  string
	Index  int // in the method set of the class's type
	// Func takes the receiver as its first parameter. It is not valid if the class's type is an
	// interface.
	Func  reflect.Value
	Plain Plain // calls the method without reflection, if its types are common
	// Handler is set if the method comes from hosting.DefineTable. Arg and Result are then the type
	// any.
	Handler *Handler
}

// Plain is a method whose types are common. Arg is 0 if it takes no argument. Call is nil for other
// methods.
type Plain struct {
	Arg  codec.Kind
	Call func(ctx context.Context, in any, arg codec.Scalar) (codec.Scalar, error)
}

// Handler is a hosting.Handler without its type.
type Handler struct {
	Call             func(context.Context, any, string, codec.Encoding, []byte) ([]byte, error)
	Argument, Result json.RawMessage
	TakesSeveral     bool // see codec.JoinArguments
}

// IsMethodName keeps out the events that the host sends as calls: their names have a dot.
func IsMethodName(name string) bool {
	return name != "Alarm" && (token.IsIdentifier(name) || token.IsKeyword(name))
}
