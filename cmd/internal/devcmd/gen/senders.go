package gen

import (
	"fmt"
	"go/types"
	"slices"
)

// This file writes the typed forms of Send, ReplyTo, Schedule and a flow's Call. Each is a type of
// its own with the methods of the class. More methods on the reference, such as SendMail for Mail,
// could clash with those of the class.

func (w *writer) writeSenders(c *class) {
	if len(c.methods) == 0 {
		return
	}
	w.writeSender(c)
	w.writeSteps(c)
	if c.flow == nil { // a flow's code has no State, so it neither schedules nor asks for replies
		w.writeScheduler(c)
		w.writeReplies(c)
	}
}

// signature has the names in one generated method.
type signature struct {
	receiver string
	param    string // declares the argument, after a comma; empty if there is none
	value    string // passes it on
}

// newSignature names the argument of m. The names in reserved stay free for other parameters.
func (w *writer) newSignature(m method, reserved string) signature {
	s := signature{value: "nil"}
	taken := identifiers(reserved, "nil")
	if m.arg != nil {
		s.value = unused(m.nameArgument(), taken)
		s.param = fmt.Sprintf(", %s %s", s.value, w.typ(m.arg))
	}
	s.receiver = unused("r", taken)
	return s
}

func (w *writer) writeSender(c *class) {
	actor, context := w.imports[actorPath], w.load("context", "context")
	typ := w.pkg.nameType(c, "Sender")
	fmt.Fprintf(&w.body, `
// %[1]s sends messages to an object of class %[2]s: see actor.State.Send.
type %[1]s struct {
	from *%[3]s.State
	to   %[3]s.ID
}

// New%[1]s returns a sender of messages to the object %[2]s/key.
func New%[1]s(from *%[3]s.State, key string) %[1]s {
	return %[1]s{from, %[3]s.ID{Class: %[2]q, Key: key}}
}
`, typ, c.name, actor)
	for _, m := range c.methods {
		s := w.newSignature(m, "ctx opts")
		fmt.Fprintf(&w.body, `
// %[1]s stores a message that runs the method %[1]s.
func (%[2]s %[3]s) %[1]s(ctx %[6]s.Context%[4]s, opts ...%[7]s.SendOption) error {
	return %[2]s.from.Send(ctx, %[2]s.to, %[1]q, %[5]s, opts...)
}
`, m.name, s.receiver, typ, s.param, s.value, context, actor)
	}
}

func (w *writer) writeSteps(c *class) {
	typ := w.pkg.nameType(c, "Steps")
	fmt.Fprintf(&w.body, `
// %[1]s calls an object of class %[2]s in steps of a flow: see flow.Flow.Call.
type %[1]s struct {
	from %[3]s.Steps
	to   %[3]s.ID
}

// New%[1]s returns the steps that call the object %[2]s/key. from is a *flow.Flow.
func New%[1]s(from %[3]s.Steps, key string) %[1]s {
	return %[1]s{from, %[3]s.ID{Class: %[2]q, Key: key}}
}
`, typ, c.name, w.imports[actorPath])
	for _, m := range c.methods {
		s := w.newSignature(m, "step reply")
		call := fmt.Sprintf("%[1]s.from.Call(step, %[1]s.to, %q, %s", s.receiver, m.name, s.value)
		if m.result == nil {
			fmt.Fprintf(&w.body, `
// %[1]s runs the method %[1]s as a step.
func (%[2]s %[3]s) %[1]s(step string%[4]s) error {
	return %[5]s, nil)
}
`, m.name, s.receiver, typ, s.param, call)
			continue
		}
		// The result is not returned, because a flow must be able to decline it: one that is too
		// large, or has changed its type, stops only a run that wants it.
		fmt.Fprintf(&w.body, `
// %[1]s runs the method %[1]s as a step, and stores its result in reply unless that is nil.
func (%[2]s %[3]s) %[1]s(step string%[4]s, reply *%[6]s) error {
	if reply == nil {
		return %[5]s, nil)
	}
	return %[5]s, reply)
}
`, m.name, s.receiver, typ, s.param, call, w.typ(m.result))
	}
}

func (w *writer) writeScheduler(c *class) {
	actor, context := w.imports[actorPath], w.load("context", "context")
	typ := w.pkg.nameType(c, "Scheduler")
	fmt.Fprintf(&w.body, `
// %[1]s lets an object of class %[2]s schedule its own methods: see actor.State.Schedule.
type %[1]s struct{ self *%[3]s.State }

// New%[1]s returns the scheduler of the object whose state is self.
func New%[1]s(self *%[3]s.State) %[1]s {
	return %[1]s{self}
}
`, typ, c.name, actor)
	for _, m := range c.methods {
		s := w.newSignature(m, "ctx schedule when")
		fmt.Fprintf(&w.body, `
// %[1]s sets a schedule that runs the method %[1]s.
func (%[2]s %[3]s) %[1]s(ctx %[6]s.Context, schedule string, when %[7]s.When%[4]s) error {
	return %[2]s.self.Schedule(ctx, schedule, when, %[1]q, %[5]s)
}
`, m.name, s.receiver, typ, s.param, s.value, context, actor)
	}
}

func (w *writer) writeReplies(c *class) {
	if !slices.ContainsFunc(c.methods, method.takesReply) {
		return
	}
	typ := w.pkg.nameType(c, "Replies")
	fmt.Fprintf(&w.body, `
// %[1]s names the methods of class %[2]s that take replies: see actor.ReplyTo.
type %[1]s struct{}
`, typ, c.name)
	for _, m := range c.methods {
		if m.takesReply() {
			fmt.Fprintf(&w.body, `
// %[1]s sends the result of a message back to the method %[1]s.
func (%[2]s) %[1]s(tag string) %[3]s.SendOption {
	return %[3]s.ReplyTo(%[1]q, tag)
}
`, m.name, typ, w.imports[actorPath])
		}
	}
}

func (m method) takesReply() bool {
	t := m.arg
	if ptr, ok := types.Unalias(t).(*types.Pointer); ok {
		t = ptr.Elem()
	}
	return isNamed(t, actorPath, "Reply")
}
