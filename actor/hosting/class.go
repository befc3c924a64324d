package hosting

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/internal/private"
)

// Class is a class as its host sees it.
type Class struct {
	actor.Class
	d *private.Class[actor.State]
}

// ClassOf opens a class. Only Name and Err work if it is the zero Class.
func ClassOf(c actor.Class) Class { return Class{c, private.Get(c)} }

// ValidateClass checks the name of a class.
func ValidateClass(name string) error { return actor.ID{Class: name, Key: "any"}.Validate() }

// ClassOptions holds the settings of a class. An [actor.ClassOption] changes them.
type ClassOptions = private.ClassOptions[actor.State]

// Options returns the settings of the class.
func (c Class) Options() ClassOptions { return c.d.Options }

// Version returns the number set by the option Version, or 0.
func (c Class) Version() int { return c.d.Options.Version }

// Autostart returns the keys given to the option Autostart.
func (c Class) Autostart() []string { return c.d.Options.AutostartKeys() }

// AsInternal returns a copy of the class with the option Internal for the whole class.
func (c Class) AsInternal() actor.Class {
	d := *c.d
	actor.Internal()(&d.Options)
	*private.Open(&c.Class) = &d
	return c.Class
}

// Method returns a method that can be called.
func (c Class) Method(name string) (*Method, bool) {
	m := c.d.Method(name)
	return (*Method)(m), m != nil
}

// Methods lists the methods that can be called, sorted. The caller must not change the list.
func (c Class) Methods() []string { return c.d.Names }

// NoMethod returns the error for a method that Method does not find. The error lists those that
// exist.
func (c Class) NoMethod(name string) *actor.Error {
	has := "has no callable methods"
	if len(c.d.Names) > 0 {
		has = "has " + strings.Join(c.d.Names, ", ")
	}
	if name == "Alarm" {
		has = "reserves that name for the alarm handler; it " + has
	}
	return &actor.Error{Code: actor.CodeUnknownMethod, Outcome: actor.DidNotRun,
		Message: fmt.Sprintf("no method %.100q: class %s %s", name, c.d.Name, has)}
}

// Internal reports whether the option Internal covers a method. For the name "" it reports
// whether the option covers the whole class.
func (c Class) Internal(method string) bool {
	names := c.d.Options.Internal
	return names != nil && (slices.Contains(*names, private.WholeClass) ||
		slices.Contains(*names, method) ||
		slices.Contains(*names, c.d.Options.Traits.GuardedAs(method)))
}

// StateVersion returns the number set by the option StateVersion, or 0.
func (c Class) StateVersion() int { return c.d.Options.StateVersion }

// HasAlarm reports whether the class handles alarms.
func (c Class) HasAlarm() bool { return c.d.Alarm != nil }

// Instance holds the value that a constructor returned: the memory of one activation.
type Instance struct{ v reflect.Value }

// Value returns what the constructor returned.
func (i Instance) Value() any { return i.v.Interface() }

// New runs the constructor.
func (c Class) New(ctx context.Context, s *actor.State) (Instance, error) {
	v, err := c.d.New(ctx, s)
	if err = failure(err); err != nil {
		return Instance{}, err
	}
	if k := v.Kind(); (k == reflect.Pointer || k == reflect.Interface) && v.IsNil() {
		return Instance{}, fmt.Errorf("the constructor of class %s returned nil without an error",
			c.d.Name)
	}
	return Instance{v}, nil
}

// Upgrade upgrades the stored state to the class's version, as a transaction.
func (c Class) Upgrade(ctx context.Context, s *actor.State, from int) error {
	upgrade := c.d.Options.Upgrade
	if upgrade == nil || *upgrade == nil {
		return nil
	}
	return s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
		return (*upgrade)(ctx, s, from)
	})
}

// Fire runs the alarm handler, which the class must have.
func (c Class) Fire(ctx context.Context, in Instance, info actor.AlarmInfo) error {
	info.Scheduled = info.Scheduled.UTC() // in UTC, so that it is the same on every node
	handler := (*Method)(c.d.Alarm)
	_, _, err := handler.Call(ctx, in, Arg{v: reflect.ValueOf(info)}, codec.EncodingNone)
	return err
}

// Sockets reports whether the class accepts WebSockets, and whether it is an [actor.SocketResumer].
func (c Class) Sockets() (accepts, resumes bool) { return c.d.Sockets, c.d.Resumes }
