package value

import "github.com/ringfence/ringfence/actor/workers/js/engine"

// Most values are plain data: null, booleans, numbers, strings, and arrays and ordinary objects of
// these. The engine walks and builds those itself, which saves JavaScript making and reading a
// tree.

// PlainFuncs are for engine.Config.PlainFuncs. The result of packPlain is msgpack, which is a tree
// too.
var PlainFuncs = map[string]engine.Func{
	"packPlain": func(a engine.Args) (any, error) { return Encode(treeOf(a.Any(0))) },
	"copyPlain": func(a engine.Args) (any, error) { return a.Any(0), nil },
}

// Funcs has the function with which JavaScript reads a tree that is msgpack.
var Funcs = map[string]engine.Func{
	"decodeValue": func(a engine.Args) (any, error) { return Decode(a.Bytes(0)) },
}

// forEngine returns a tree in the form that JavaScript unpacks fastest.
func forEngine(tree any) any {
	if _, ok := tree.([]any); ok && isPlain(tree, 0) {
		return []any{kindReady, ready(tree)}
	}
	return tree
}

// isPlain reports whether a tree has only lists and objects, and few levels of them.
func isPlain(tree any, depth int) bool {
	list, ok := tree.([]any)
	if !ok {
		return true
	}
	kind, fields, _ := split(list)
	if kind != kindList && kind != kindObject || depth >= plainDepth {
		return false
	}
	for _, f := range fields {
		if !isPlain(f, depth+1) {
			return false
		}
	}
	return true
}

// ready returns the data of a plain tree, and uses up the tree.
func ready(tree any) any {
	list, ok := tree.([]any)
	if !ok {
		return tree
	}
	kind, fields, _ := split(list)
	for i, f := range fields {
		fields[i] = ready(f)
	}
	if kind == kindObject {
		return engine.Object(fields)
	}
	return fields
}

// treeOf undoes ready.
func treeOf(data any) any {
	kind := kindList
	fields, ok := data.([]any)
	if !ok {
		if fields, ok = data.(engine.Object); !ok {
			return data
		}
		kind = kindObject
	}
	tree := node(kind, len(fields))
	for _, f := range fields {
		tree = append(tree, treeOf(f))
	}
	return tree
}
