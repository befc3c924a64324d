package actor

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/actor/internal/traits"
)

// Class is a kind of object: a name, a constructor, and the methods that callers can call. [Define]
// makes one.
type Class struct{ d *definition }

type definition struct {
	name    string
	err     error
	opts    ClassOptions
	newT    func(context.Context, *State) (reflect.Value, error)
	methods map[string]*Method
	names   []string
	other   *Method // serves all other names; nil if the class has no such handler
	alarm   *Method // nil if the class does not handle alarms
	sockets bool    // the class accepts WebSockets,
	resumes bool    // and is a SocketResumer
}

// ClassOptions holds the settings of a class. For hosts.
type ClassOptions struct {
	AllowStaleReplies bool
	Interleaved       bool
	Reentrant         bool
	Atomic            bool
	IdleTimeout       time.Duration // 0: the host's default
	IdempotencyTTL    time.Duration // 0: DefaultIdempotencyTTL
	MailboxLimit      int           // 0: the host's default
	StorageLimit      int64         // bytes; 0: none
	Version           int
	StateVersion      int            // 0: none
	Family            *family.Family // nil: the class serves its own name
	Traits            *traits.Traits // nil for most classes

	// upgrade is a pointer, because options must be comparable.
	upgrade *func(context.Context, *State, int) error
	// internal has the names given to Internal, or wholeClass. It is nil without the option.
	internal *[]string
	// autostart has the keys given to Autostart. It is nil without the option.
	autostart *[]string
}

// ClassOption configures a class.
type ClassOption func(*ClassOptions)

// AllowStaleReplies lets replies leave without proof that the object had not moved meanwhile. Reads
// are faster, and may return stale values during a network partition. Replies still wait for the
// writes before them.
func AllowStaleReplies() ClassOption { return func(o *ClassOptions) { o.AllowStaleReplies = true } }

// Interleaved lets other events of an object run while one is outside, that is while it waits for a
// call to another object or in [State.Await]. Still only one event at a time uses memory and
// storage, and no event begins while another one waits for storage. But what an event has read may
// have changed when it comes back from outside. This is how Cloudflare's Durable Objects behave.
// Without the option, each event runs to its end before the next one begins.
func Interleaved() ClassOption { return func(o *ClassOptions) { o.Interleaved = true } }

// Reentrant lets an object run a call that comes back to it while its own event waits for that
// call. Without Reentrant or [Interleaved], such a call fails with [ErrCallCycle]. So does one of
// the two calls if two objects call each other at the same time.
func Reentrant() ClassOption { return func(o *ClassOptions) { o.Reentrant = true } }

// Atomic makes an event that returns any error leave none of its unsubmitted writes, SQL or
// messages. If it had some, the object is reset as after a panic, because its memory may hold them
// too. Sync, Await and calls to other objects still submit what was written before them. Ringfence
// itself never syncs in the middle of a method: an operation that exceeds a limit fails.
func Atomic() ClassOption { return func(o *ClassOptions) { o.Atomic = true } }

// IdleTimeout sets how long an object without events stays in memory. It must be positive.
func IdleTimeout(d time.Duration) ClassOption { return func(o *ClassOptions) { o.IdleTimeout = d } }

// IdempotencyTTL sets how long an object remembers the key of an [Idempotent] call, instead of 24
// hours. It must be positive. An object's newest 1,024 keys stay, however old they are.
func IdempotencyTTL(d time.Duration) ClassOption {
	return func(o *ClassOptions) { o.IdempotencyTTL = d }
}

// MailboxLimit sets how many events of an object may wait besides the running one. One more fails
// with [ErrOverloaded]. An event whose reply waits for its writes to be durable counts, too. The
// limit must be positive.
func MailboxLimit(n int) ClassOption { return func(o *ClassOptions) { o.MailboxLimit = n } }

// StorageLimit sets how many bytes an object may store, keys and encoded values together. It must
// be positive. Without it there is no limit. A write that would exceed the limit, and grow the
// object, fails with [ErrStorageFull]. Reads, deletions and smaller values work.
//
// With a limit, each write also reads what it replaces. You may add, change and remove the limit at
// any time: what was stored without one is measured at the next write.
func StorageLimit(bytes int64) ClassOption {
	return func(o *ClassOptions) { o.StorageLimit = bytes }
}

// Version sets a number of your choice that operators see. It shows which nodes run which code. It
// must be positive. See [StateVersion] for the version of what objects store.
func Version(n int) ClassOption { return func(o *ClassOptions) { o.Version = n } }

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
	var methods []*Method
	var uncallable []string
	var errs []error
	typ := reflect.TypeFor[T]()
	for rm := range typ.Methods() {
		if rm.Name == "Alarm" || socketMethod(typ, rm.Name) {
			continue
		}
		m, err := newMethod(name, typ, rm)
		errs = append(errs, err)
		if m != nil { // Join ignores nil
			m.plain = plainOf[T](m.fn)
			methods = append(methods, m)
		} else if err == nil && rm.IsExported() && takesContext(rm.Type) {
			uncallable = append(uncallable, rm.Name)
		}
	}

	c := define(name, newT, methods, errors.Join(errs...), opts)
	if len(uncallable) > 0 {
		if c.d.opts.Traits == nil {
			c.d.opts.Traits = new(traits.Traits)
		}
		c.d.opts.Traits.Uncallable = uncallable
	}
	return c
}

// define makes a class from its table of methods. bad has the errors in that table.
func define[T any](name string, newT func(context.Context, *State) (T, error), methods []*Method,
	bad error, opts []ClassOption) Class {
	d := &definition{name: name, methods: map[string]*Method{}}
	errs := []error{ValidateClass(name)}
	if newT == nil {
		errs = append(errs, fmt.Errorf("class %s: the constructor is nil", name))
	}
	typ := reflect.TypeFor[T]()
	d.newT = func(ctx context.Context, s *State) (reflect.Value, error) {
		t, err := newT(ctx, s)
		// The result must have this type, not that of the value in the interface.
		if typ.Kind() == reflect.Interface {
			return reflect.ValueOf(&t).Elem(), err
		}
		return reflect.ValueOf(t), err
	}
	errs = append(errs, d.setOptions(opts)...)
	d.sockets = typ.Implements(handlerType)
	d.resumes = d.sockets && typ.Implements(resumerType)
	if rm, ok := typ.MethodByName("Alarm"); ok {
		m, err := newAlarm(name, typ, rm)
		d.alarm, errs = m, append(errs, err)
	}
	for _, m := range methods {
		if m.Name == "" {
			d.other = m
			continue
		}
		d.methods[m.Name] = m
		d.names = append(d.names, m.Name)
	}
	slices.Sort(d.names)
	errs = slices.Concat(errs, []error{bad}, d.checkInternal(), d.checkAutostart())
	d.err = errors.Join(errs...)
	return Class{d}
}

func (d *definition) setOptions(opts []ClassOption) (errs []error) {
	const unset = -1 << 40
	o := ClassOptions{IdleTimeout: unset, MailboxLimit: unset, StorageLimit: unset, Version: unset,
		IdempotencyTTL: unset}
	for _, opt := range opts {
		if opt == nil {
			errs = append(errs, fmt.Errorf("class %s: an option is nil", d.name))
			continue
		}
		opt(&o)
	}
	check := func(what string, set, bad bool, value any) bool {
		if set && bad {
			errs = append(errs, fmt.Errorf("class %s: %s(%v): want a positive number", d.name, what,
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
			"flow.Define has steps; remove the option", d.name))
	}
	if err := o.checkStateVersion(d.name); err != nil {
		errs = append(errs, err)
	}
	d.opts = o
	return errs
}

// Name returns the class's name.
func (c Class) Name() string {
	if c.d == nil {
		return ""
	}
	return c.d.name
}

// Err returns the errors in the class's definition, or nil.
func (c Class) Err() error {
	if c.d == nil {
		return errors.New("class: the zero Class is not defined: use actor.Define")
	}
	return c.d.err
}

// Options returns the settings of the class. For hosts.
func (c Class) Options() ClassOptions { return c.d.opts }

// Methods lists the methods that can be called, sorted. The caller must not change the list.
func (c Class) Methods() []string { return c.d.names }

// Version returns the number set by the option Version, or 0.
func (c Class) Version() int { return c.d.opts.Version }

// Method returns a method that can be called. For hosts.
func (c Class) Method(name string) (*Method, bool) {
	m := c.d.methods[name]
	if m == nil && c.d.other != nil && isMethodName(name) {
		named := *c.d.other
		named.Name, m = name, &named
	}
	return m, m != nil
}

// NoMethod returns the error for a method that Method does not find. The error lists those that
// exist. For hosts.
func (c Class) NoMethod(name string) *Error {
	has := "has no callable methods"
	if len(c.d.names) > 0 {
		has = "has " + strings.Join(c.d.names, ", ")
	}
	if name == "Alarm" {
		has = "reserves that name for the alarm handler; it " + has
	}
	return &Error{Code: CodeUnknownMethod, Outcome: DidNotRun,
		Message: fmt.Sprintf("no method %.100q: class %s %s", name, c.d.name, has)}
}
