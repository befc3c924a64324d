package js

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/internal/sqlcursor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// This file checks the storage of a loaded facet. The functions find their data through the step's
// instance, so the code cannot name that of another.

const (
	// One list returns at most so many bytes and entries.
	maxGuestListBytes   = 16 << 20
	maxGuestListEntries = 1 << 18
	// maxTransactions bounds the nesting of transactionSync, which recurses on the node's stack.
	maxTransactions = 256
)

// hasReservedKey reports whether v is, or lists, a text with the byte 0xff. No string of JavaScript
// has it, so the runtime and the host begin their own keys with it.
func hasReservedKey(v any) bool {
	if list, ok := v.([]any); ok {
		return slices.ContainsFunc(list, hasReservedKey)
	}
	text, _ := v.(string)
	return strings.IndexByte(text, 0xff) >= 0
}

func (c *guestCall) withOwnKeys() (any, error) {
	if hasReservedKey([]any(c.args)) {
		return nil, c.invalid()
	}
	return c.run()
}

func (c *guestCall) put() (any, error) {
	return resetIfUnanswered(func(_ *step, a engine.Args) (_ any, err error) {
		pairs := slices.Clone(a.List(2))
		for i := 0; i+1 < len(pairs) && err == nil; i += 2 {
			if hasReservedKey(pairs[i]) {
				return nil, c.invalid()
			}
			pairs[i+1], err = c.readData(pairs[i+1])
		}
		if err != nil {
			return nil, err
		}
		c.args = engine.Args{a.Any(0), a.Any(1), []any(pairs)}
		return c.run()
	})(c.step, c.args)
}

func (c *guestCall) list() (any, error) {
	a := c.args
	limit, pageBytes := max(a.Int(5), 0), max(a.Int(6), 0)
	c.args = engine.Args{a.Any(0), a.Any(1), a.Any(2), a.Any(3), a.Any(4),
		float64(min(cmp.Or(limit, maxGuestListEntries+1), maxGuestListEntries+1)),
		float64(min(cmp.Or(pageBytes, maxGuestListBytes), maxGuestListBytes))}
	result, err := c.withOwnKeys()

	page, _ := result.([]any)
	if len(page)/2 > maxGuestListEntries || pageBytes == 0 && engine.Args(page).Bool(0) {
		return nil, refuseKeys("cannot list more than %d MiB or %d keys at once in a loaded "+
			"Worker; pass a limit and continue with startAfter, or iterate over storage.kv.list()",
			maxGuestListBytes>>20, maxGuestListEntries)
	}
	return result, err
}

func (c *guestCall) sql() (any, error) {
	for _, v := range c.args.List(2) {
		switch v.(type) {
		case nil, string, float64, []byte:
		default:
			return nil, c.invalid()
		}
	}
	return c.run()
}

// ownedCursor is a cursor with the instance that may read it. Another facet in the same isolate
// does not have that instance's turn, and would use its database at the same time.
type ownedCursor struct {
	sqlcursor.Cursor
	owner *instance
}

func (c *guestCall) takeRows() (any, error) {
	in := c.step.in
	if in.object == nil || in.object.cursor == nil {
		return nil, c.invalid()
	}
	result, err := c.run()
	if handle, ok := result.(*engine.Native); ok {
		handle.Value = ownedCursor{in.object.cursor, in}
	}
	return result, err
}

func (c *guestCall) readRows() (any, error) {
	if handle := c.args.Native(1); handle != nil {
		if cursor, _ := handle.Value.(ownedCursor); cursor.owner != c.step.in {
			return nil, errOtherObject
		}
	}
	return c.run()
}

func (c *guestCall) transactionSync() (any, error) {
	if c.transactions == maxTransactions {
		return nil, engine.Throw("RangeError", "transactionSync() calls are nested too deeply.")
	}
	c.transactions++
	defer func() { c.transactions-- }()
	return c.run()
}

// startFacet leaves out the handle of a loaded Worker, so the class is one of the code's own.
func (c *guestCall) startFacet() (_ any, err error) {
	a := c.args
	c.args = engine.Args{a.Any(0), a.Any(1), a.Text(2), nil, a.Text(4), nil}
	if a.Any(3) != nil {
		c.args[3], err = c.readData(a.Bytes(3))
	}
	if err != nil {
		return nil, err
	}
	return c.withShortTexts()
}

// endFacet serves failFacet and abortFacet, whose last argument is an exception.
func (c *guestCall) endFacet() (any, error) {
	c.args = engine.Args{c.args.Any(0), c.args.Any(1), c.guest.readBareThrown(c.args.Any(2))}
	return c.run()
}
