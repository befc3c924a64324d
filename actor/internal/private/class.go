package private

import (
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/actor/internal/traits"
)

// Class is the definition of a class. State is actor.State.
type Class[State any] struct {
	Name    string
	Err     error
	Options ClassOptions[State]
	New     func(context.Context, *State) (reflect.Value, error)
	Methods map[string]*Method
	Names   []string // the keys of Methods, sorted
	Other   *Method  // serves all other names; nil if the class has no such handler
	Alarm   *Method  // nil if the class does not handle alarms
	Sockets bool     // the class accepts WebSockets,
	Resumes bool     // and is an actor.SocketResumer
}

// Method returns a callable method, or nil.
func (c *Class[State]) Method(name string) *Method {
	m := c.Methods[name]
	if m == nil && c.Other != nil && IsMethodName(name) {
		named := *c.Other
		named.Name, m = name, &named
	}
	return m
}

// ClassOptions holds the settings of a class. State is actor.State.
type ClassOptions[State any] struct {
	AllowStaleReplies bool
	Interleaved       bool
	Reentrant         bool
	Atomic            bool
	IdleTimeout       time.Duration // 0: the host's default
	IdempotencyTTL    time.Duration // 0: actor.DefaultIdempotencyTTL
	MailboxLimit      int           // 0: the host's default
	StorageLimit      int64         // bytes; 0: none
	Version           int
	StateVersion      int            // 0: none
	Family            *family.Family // nil: the class serves its own name
	Traits            *traits.Traits // nil for most classes

	// Upgrade is a pointer, because options must be comparable.
	Upgrade *func(context.Context, *State, int) error
	// Internal has the names given to actor.Internal, or WholeClass. It is nil without the option.
	Internal *[]string
	// Autostart has the keys given to actor.Autostart. It is nil without the option.
	Autostart *[]string
	// Table replaces the methods of the class's type. Only hosting.DefineTable sets it.
	Table *Table
}

// WholeClass stands for all methods in ClassOptions.Internal. It is not the name of any method.
const WholeClass = "*"

// AutostartKeys returns the keys given to actor.Autostart, sorted and without duplicates.
func (o *ClassOptions[State]) AutostartKeys() []string {
	if o.Autostart == nil {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(*o.Autostart)))
}

// Table lists the methods of a class.
type Table struct {
	Methods []*Method
	Err     error // names the invalid methods
}
