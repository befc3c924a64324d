package value

import (
	"errors"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// The kinds of trees. runtime/values.js has the same numbers. Those from kindUndefined to
// kindBody are stored or sent: they keep their meaning.
const (
	kindList   = 0
	kindObject = 1
	kindBytes  = 2
	kindDate   = 3

	kindUndefined   = 4
	kindBigInt      = 5
	kindText        = 6
	kindDeep        = 7
	kindShared      = 8
	kindReference   = 9
	kindSparse      = 10
	kindMap         = 11
	kindSet         = 12
	kindRegExp      = 13
	kindBuffer      = 14
	kindView        = 15
	kindBoxed       = 16
	kindInvalidDate = 17
	kindError       = 18
	kindHeaders     = 19
	kindBlob        = 20
	kindBody        = 21 // only in calls

	kindInteger = -1 // a BigInt for a reader in Go; msgpack has it as an integer
	kindReady   = -2 // plain data that the engine builds; only Decode and FromJSON make it
)

// shapes has the fields of each kind in the extension: s is a string, n a whole number that is not
// negative, b bytes, and v any value. The fields of rest may follow any number of times.
var shapes = map[int]struct{ first, rest string }{
	kindUndefined:   {},
	kindBigInt:      {first: "s"},
	kindText:        {first: "b"},
	kindDeep:        {first: "v"},
	kindShared:      {first: "nv"},
	kindReference:   {first: "n"},
	kindSparse:      {"n", "sv"},
	kindMap:         {"", "vv"},
	kindSet:         {"", "v"},
	kindRegExp:      {first: "ss"},
	kindBuffer:      {first: "b"},
	kindView:        {first: "snnv"},
	kindBoxed:       {first: "v"},
	kindInvalidDate: {},
	kindError:       {"ssss", "sv"},
	kindHeaders:     {"", "ss"},
	kindBlob:        {first: "bs"},
	kindBody:        {first: "ssv"},
}

// field returns the letter of field i of n. It is 0 if the kind cannot have n fields.
func field(kind, i, n int) byte {
	s := shapes[kind]
	switch more := n - len(s.first); {
	case more < 0, more > 0 && (s.rest == "" || more%len(s.rest) != 0):
		return 0
	case i < len(s.first):
		return s.first[i]
	}
	return s.rest[(i-len(s.first))%len(s.rest)]
}

// fits reports whether kind is a kind of the extension that may have n fields.
func fits(kind, n int) bool {
	s, ok := shapes[kind]
	return ok && (n == 0 && s.first == "" || n > 0 && field(kind, 0, n) != 0)
}

const (
	extension = 'J' // msgpack's number for our extension type

	// Package actor refuses msgpack that is nested deeper than 100, but does not look into an
	// extension. So lists and maps below plainDepth go into one. The rest is left for envelopes.
	plainDepth = 90
	// maxDepth bounds Go's stack. A level in values.js takes up to three here.
	maxDepth = 4000

	maxSafe = 1<<53 - 1 // above it, a float64 cannot hold every integer
	maxDate = 8.64e15   // the milliseconds of JavaScript's last date
)

var (
	errTree = errors.New("it is not the tree of a JavaScript value")
	errDeep = errors.New("the value is nested too deeply")
)

// split returns the kind and fields of a tree, unless it is a scalar.
func split(tree any) (kind int, fields []any, ok bool) {
	switch tree := tree.(type) {
	case engine.Array:
		return kindList, tree, true
	case engine.Object:
		return kindObject, tree, true
	case engine.Date:
		return kindDate, []any{float64(tree)}, true
	case engine.Undefined:
		return kindUndefined, nil, true
	case []any:
		if len(tree) == 0 {
			break
		}
		switch k := tree[0].(type) {
		case float64:
			return int(k), tree[1:], true
		case int:
			if k == kindReady && len(tree) == 2 {
				return split(tree[1])
			}
			return k, tree[1:], true
		}
	}
	return 0, nil, false
}

// only returns the one field of a tree.
func only[T any](fields []any) (v T, ok bool) {
	if len(fields) == 1 {
		v, ok = fields[0].(T)
	}
	return v, ok
}

// node returns a tree of this kind, with room for n fields.
func node(kind, n int) []any { return append(make([]any, 0, 1+n), kinds[kind]) }

// kinds saves an allocation for each list and object.
var kinds = func() (all [kindBody + 1]any) {
	for i := range all {
		all[i] = float64(i)
	}
	return all
}()
