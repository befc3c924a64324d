package actor

import (
	"fmt"
	"slices"
)

// Internal makes methods callable only by objects, schedules, messages and operators. The web port
// answers 404 for them, and OpenAPI leaves them out. Without names, it covers the whole class, with
// its WebSockets.
//
// A call on behalf of a user (see [WithCaller]) fails with [ErrUnknownMethod], unless an object
// makes it. A program with the certificate of a client gets [ErrForbidden]. Without certificates,
// whoever reaches the nodes' own port and names no user counts as an operator. So does a gateway
// that names no user, except for the methods that a flow keeps to itself.
func Internal(methods ...string) ClassOption {
	names := slices.Clone(methods)
	if len(names) == 0 {
		names = []string{wholeClass}
	}
	return func(o *ClassOptions) {
		all := names
		if o.internal != nil {
			all = slices.Concat(*o.internal, names)
		}
		o.internal = &all
	}
}

// wholeClass is not the name of any method.
const wholeClass = "*"

// Internal reports whether the option [Internal] covers a method. For the name "" it reports
// whether the option covers the whole class.
func (c Class) Internal(method string) bool {
	names := c.d.opts.internal
	return names != nil && (slices.Contains(*names, wholeClass) || slices.Contains(*names, method) ||
		slices.Contains(*names, c.d.opts.Traits.GuardedAs(method)))
}

// checkInternal refuses a misspelt name, which would leave the method open to everybody.
func (d *definition) checkInternal() (errs []error) {
	if d.opts.internal == nil {
		return nil
	}
	for _, name := range *d.opts.internal {
		if _, ok := (Class{d}).Method(name); !ok && name != wholeClass {
			errs = append(errs, fmt.Errorf("class %s: Internal(%q): the class has no callable "+
				"method of this name", d.name, name))
		}
	}
	return errs
}
