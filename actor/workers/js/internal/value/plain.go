package value

import (
	"slices"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// Most values are plain data, as engine.Config.PlainFuncs defines it. The engine walks and builds
// that itself, which saves JavaScript making and reading a tree.

// PlainFuncs are for engine.Config.PlainFuncs.
var PlainFuncs = map[string]engine.Func{
	"packPlain": packPlain,
	"copyPlain": func(a engine.Args) (any, error) { return a.Any(0), nil },
}

// Funcs has the function with which JavaScript reads a tree that is msgpack.
var Funcs = map[string]engine.Func{
	"decodeValue": func(a engine.Args) (any, error) { return Decode(a.Bytes(0)) },
}

// packPlain returns msgpack, which is a tree too. If the second argument says that the reader is
// not JavaScript, it leaves a value with undefined to runtime/values.js, which has the rules.
func packPlain(a engine.Args) (any, error) {
	if a.Bool(1) && hasUndefined(a.Any(0)) {
		return nil, nil
	}
	return Encode(a.Any(0))
}

func hasUndefined(tree any) bool {
	kind, fields, _ := split(tree)
	return kind == kindUndefined || slices.ContainsFunc(fields, hasUndefined)
}

// join returns the tree of a list or object whose fields follow its kind. It is plain data if all
// of those are.
func join(tree []any) any {
	fields := tree[1:]
	switch {
	case slices.ContainsFunc(fields, isNode):
		return markFields(tree)
	case tree[0] == kinds[kindObject]:
		return engine.Object(fields)
	}
	return engine.Array(fields)
}

func isNode(tree any) bool {
	_, ok := tree.([]any)
	return ok
}

// markFields applies mark to the fields of a node.
func markFields(tree []any) []any {
	for i, f := range tree {
		tree[i] = mark(f)
	}
	return tree
}

// mark puts plain data into a node of kindReady, where JavaScript expects a scalar or a node.
func mark(tree any) any {
	switch tree.(type) {
	case engine.Object, engine.Array, engine.Date, engine.Undefined:
		return []any{kindReady, tree}
	}
	return tree
}
