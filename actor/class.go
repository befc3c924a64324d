package actor

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/internal/private"
	"github.com/ringfence/ringfence/actor/internal/traits"
)

// Class is a kind of object: a name, a constructor, and the methods that callers can call. [Define]
// makes one.
type Class struct{ definitionSlot }

type (
	definitionSlot = private.Slot[*definition]
	definition     = private.Class[State]
	classOptions   = private.ClassOptions[State]
)

func (c Class) definition() *definition { return private.Content(c.definitionSlot) }

// ClassOption configures a class.
type ClassOption func(*classOptions)

// AllowStaleReplies lets replies leave without proof that the object had not moved meanwhile. Reads
// are faster, and may return stale values during a network partition. Replies still wait for the
// writes before them.
func AllowStaleReplies() ClassOption { return func(o *classOptions) { o.AllowStaleReplies = true } }

// Interleaved lets other events of an object run while one is outside, that is while it waits for a
// call to another object or in [State.Await]. Still only one event at a time uses memory and
// storage, and no event begins while another one waits for storage. But what an event has read may
// have changed when it comes back from outside. This is how Cloudflare's Durable Objects behave.
// Without the option, each event runs to its end before the next one begins.
func Interleaved() ClassOption { return func(o *classOptions) { o.Interleaved = true } }

// Reentrant lets an object run a call that comes back to it while its own event waits for that
// call. Without Reentrant or [Interleaved], such a call fails with [ErrCallCycle]. So does one of
// the two calls if two objects call each other at the same time.
func Reentrant() ClassOption { return func(o *classOptions) { o.Reentrant = true } }

// Atomic makes an event that returns any error leave none of its unsubmitted writes, SQL or
// messages. If it had some, the object is reset as after a panic, because its memory may hold them
// too. Sync, Await and calls to other objects still submit what was written before them. Ringfence
// itself never syncs in the middle of a method: an operation that exceeds a limit fails.
func Atomic() ClassOption { return func(o *classOptions) { o.Atomic = true } }

// IdleTimeout sets how long an object without events stays in memory. It must be positive.
func IdleTimeout(d time.Duration) ClassOption { return func(o *classOptions) { o.IdleTimeout = d } }

// IdempotencyTTL sets how long an object remembers the key of an [Idempotent] call, instead of 24
// hours. It must be positive. An object's newest 1,024 keys stay, however old they are.
func IdempotencyTTL(d time.Duration) ClassOption {
	return func(o *classOptions) { o.IdempotencyTTL = d }
}

// MailboxLimit sets how many events of an object may wait besides the running one. One more fails
// with [ErrOverloaded]. An event whose reply waits for its writes to be durable counts, too. The
// limit must be positive.
func MailboxLimit(n int) ClassOption { return func(o *classOptions) { o.MailboxLimit = n } }

// StorageLimit sets how many bytes an object may store, keys and encoded values together. It must
// be positive. Without it there is no limit. A write that would exceed the limit, and grow the
// object, fails with [ErrStorageFull]. Reads, deletions and smaller values work.
//
// With a limit, each write also reads what it replaces. You may add, change and remove the limit at
// any time: what was stored without one is measured at the next write.
func StorageLimit(bytes int64) ClassOption {
	return func(o *classOptions) { o.StorageLimit = bytes }
}

// Version sets a number of your choice that operators see. It shows which nodes run which code. It
// must be positive. See [StateVersion] for the version of what objects store.
func Version(n int) ClassOption { return func(o *classOptions) { o.Version = n } }

// Define makes a class. newT is the constructor. It runs before the first event of each activation,
// under the same rules as a method. Its context ends with the activation, and so ends what it has
// started. Callers can call the exported methods of T whose first
// parameter is a context:
//
//	func(ctx context.Context [, arg A]) ([R,] error)
//
// Any other signature that begins with a context is an error. [Class.Err] reports it by name, and
// so does every host that is given the class. Exported methods without a context cannot be called.
// Neither can the alarm handler Alarm (see [AlarmInfo]) or the methods of a [SocketHandler]. If the
// context is a later parameter, the method cannot be called, and the host logs a warning.
func Define[T any](name string, newT func(context.Context, *State) (T, error),
	opts ...ClassOption) Class {
	d := &definition{Name: name, Methods: map[string]*private.Method{}}
	errs := []error{validateClass(name)}
	if newT == nil {
		errs = append(errs, fmt.Errorf("class %s: the constructor is nil", name))
	}
	typ := reflect.TypeFor[T]()
	d.New = func(ctx context.Context, s *State) (reflect.Value, error) {
		t, err := newT(ctx, s)
		// The result must have this type, not that of the value in the interface.
		if typ.Kind() == reflect.Interface {
			return reflect.ValueOf(&t).Elem(), err
		}
		return reflect.ValueOf(t), err
	}
	errs = append(errs, setOptions(d, opts)...)
	d.Sockets = typ.Implements(handlerType)
	d.Resumes = d.Sockets && typ.Implements(resumerType)
	if rm, ok := typ.MethodByName("Alarm"); ok {
		m, err := newAlarm(name, typ, rm)
		d.Alarm, errs = m, append(errs, err)
	}

	table := d.Options.Table
	if table == nil {
		table = findMethods[T](d)
	}
	for _, m := range table.Methods {
		if m.Name == "" {
			d.Other = m
			continue
		}
		d.Methods[m.Name] = m
		d.Names = append(d.Names, m.Name)
	}
	slices.Sort(d.Names)
	errs = slices.Concat(errs, []error{table.Err}, checkInternal(d), checkAutostart(d))
	d.Err = errors.Join(errs...)
	return Class{private.Fill(d)}
}

// findMethods returns the callable methods of T, and notes in d those with a misplaced context.
func findMethods[T any](d *definition) *private.Table {
	var methods []*private.Method
	var uncallable []string
	var errs []error
	typ := reflect.TypeFor[T]()
	for rm := range typ.Methods() {
		if rm.Name == "Alarm" || socketMethod(typ, rm.Name) {
			continue
		}
		m, err := newMethod(d.Name, typ, rm)
		errs = append(errs, err) // Join ignores nil
		if m != nil {
			m.Plain = plainOf[T](m.Func)
			methods = append(methods, m)
		} else if err == nil && rm.IsExported() && takesContext(rm.Type) {
			uncallable = append(uncallable, rm.Name)
		}
	}

	if len(uncallable) > 0 {
		if d.Options.Traits == nil {
			d.Options.Traits = new(traits.Traits)
		}
		d.Options.Traits.Uncallable = uncallable
	}
	return &private.Table{Methods: methods, Err: errors.Join(errs...)}
}

func setOptions(d *definition, opts []ClassOption) (errs []error) {
	const unset = -1 << 40
	o := classOptions{IdleTimeout: unset, MailboxLimit: unset, StorageLimit: unset, Version: unset,
		IdempotencyTTL: unset}
	for _, opt := range opts {
		if opt == nil {
			errs = append(errs, fmt.Errorf("class %s: an option is nil", d.Name))
			continue
		}
		opt(&o)
	}
	check := func(what string, set, bad bool, value any) bool {
		if set && bad {
			errs = append(errs, fmt.Errorf("class %s: %s(%v): want a positive number", d.Name, what,
				value))
		}
		return set
	}
	if !check("IdleTimeout", o.IdleTimeout != unset, o.IdleTimeout <= 0, o.IdleTimeout) {
		o.IdleTimeout = 0
	}
	if !check("IdempotencyTTL", o.IdempotencyTTL != unset, o.IdempotencyTTL <= 0, o.IdempotencyTTL) {
		o.IdempotencyTTL = 0
	}
	if !check("MailboxLimit", o.MailboxLimit != unset, o.MailboxLimit <= 0, o.MailboxLimit) {
		o.MailboxLimit = 0
	}
	if !check("StorageLimit", o.StorageLimit != unset, o.StorageLimit <= 0, o.StorageLimit) {
		o.StorageLimit = 0
	}
	if !check("Version", o.Version != unset, o.Version <= 0, o.Version) {
		o.Version = 0
	}
	n, set := o.Traits.StepLimit()
	if check("ConcurrentSteps", set, n <= 0, n) && !o.Traits.IsFlow {
		errs = append(errs, fmt.Errorf("class %s: cannot use ConcurrentSteps: only a class of "+
			"flow.Define has steps; remove the option", d.Name))
	}
	if err := checkStateVersion(&o, d.Name); err != nil {
		errs = append(errs, err)
	}
	d.Options = o
	return errs
}

// Name returns the class's name.
func (c Class) Name() string {
	if c.definition() == nil {
		return ""
	}
	return c.definition().Name
}

// Err returns the errors in the class's definition, or nil.
func (c Class) Err() error {
	if c.definition() == nil {
		return errors.New("class: the zero Class is not defined: use actor.Define")
	}
	return c.definition().Err
}
