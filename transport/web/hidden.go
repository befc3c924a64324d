package web

import (
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
)

// refuseHidden returns an error if the port must act as if the class or the method did not exist.
// The method of a WebSocket is "".
//
// The owner also refuses internal methods, unless it runs an older program.
func (c *Config) refuseHidden(id actor.ID, method string) *actor.Error {
	code, text := actor.CodeUnknownClass, "it is not served at the web port"
	if slices.Contains(c.Hidden, id.Class) {
		text += "; to serve a built-in class, list it in the program's Classes"
	} else {
		i := slices.IndexFunc(c.Classes, func(c actor.Class) bool { return c.Name() == id.Class })
		if i < 0 || !hosting.ClassOf(c.Classes[i]).Internal(method) {
			return nil
		}
		if !hosting.ClassOf(c.Classes[i]).Internal("") {
			code = actor.CodeUnknownMethod
		}
	}
	return &actor.Error{Code: code, Outcome: actor.DidNotRun, Object: id, Message: text}
}

// visibleClasses returns the classes that callers may know of.
func (c *Config) visibleClasses() []actor.Class {
	return slices.DeleteFunc(slices.Clone(c.Classes), func(class actor.Class) bool {
		return c.refuseHidden(actor.ID{Class: class.Name()}, "") != nil
	})
}

// withoutNames returns e, without the list of classes or methods that a node adds to an error about
// an unknown one. A node answers so before Authorize has seen the call, and lists internal ones
// too.
func withoutNames(e *actor.Error, t target) *actor.Error {
	if e.Code != actor.CodeUnknownClass && e.Code != actor.CodeUnknownMethod {
		return e
	}
	const see = "; /v1/openapi.json describes what can be called"
	said := *e
	switch {
	case e.Outcome != actor.DidNotRun:
		said.Message = "the method has called a class or a method that does not exist"
	case t.method == "Accept":
		said.Code = actor.CodeUnknownMethod
		said.Message = fmt.Sprintf("no class %.100q that accepts WebSockets", t.class)
	case e.Code == actor.CodeUnknownClass:
		said.Message = fmt.Sprintf("no class %.100q%s", t.class, see)
	default:
		said.Message = fmt.Sprintf("no method %.100q in class %s%s", t.method, t.class, see)
	}
	return &said
}
