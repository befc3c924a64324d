package actor

import (
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor/internal/private"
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
		names = []string{private.WholeClass}
	}
	return func(o *classOptions) {
		all := names
		if o.Internal != nil {
			all = slices.Concat(*o.Internal, names)
		}
		o.Internal = &all
	}
}

// checkInternal refuses a misspelt name, which would leave the method open to everybody.
func checkInternal(d *definition) (errs []error) {
	if d.Options.Internal == nil {
		return nil
	}
	for _, name := range *d.Options.Internal {
		if d.Method(name) == nil && name != private.WholeClass {
			errs = append(errs, fmt.Errorf("class %s: Internal(%q): the class has no callable "+
				"method of this name", d.Name, name))
		}
	}
	return errs
}
