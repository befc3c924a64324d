package value

import (
	"fmt"
	"slices"
)

// ReplaceHeads applies replace to the head of each body and stub in an encoded value. It encodes
// the value anew, so a reader finds no head that replace has not seen.
func ReplaceHeads(b []byte, replace func(class, head string) (string, error)) ([]byte, error) {
	tree, err := decodeTree(b)
	if err != nil {
		return nil, err
	}
	if err := replaceHeads(tree, replace); err != nil {
		return nil, err
	}
	return Encode(tree)
}

func replaceHeads(tree any, replace func(class, head string) (string, error)) (err error) {
	kind, fields, _ := split(tree)
	if kind == kindBody { // decodeTree has checked its shape
		if fields[1], err = replace(fields[0].(string), fields[1].(string)); err != nil {
			return err
		}
	}
	for _, f := range fields {
		if err := replaceHeads(f, replace); err != nil {
			return err
		}
	}
	return nil
}

// DropProperty removes the properties with a name from all objects and errors in an encoded value,
// unless they have one of the kept texts.
func DropProperty(b []byte, name string, kept []string) ([]byte, error) {
	tree, err := decodeTree(b)
	if err != nil {
		return nil, err
	}
	return Encode(dropProperty(tree, name, kept))
}

// firstProperty has the index of the first name among the fields of each kind with properties.
var firstProperty = map[int]int{kindObject: 0, kindSparse: 1, kindError: 4}

func dropProperty(tree any, name string, kept []string) any {
	kind, fields, _ := split(tree)
	for i, f := range fields {
		fields[i] = dropProperty(f, name, kept)
	}
	first, ok := firstProperty[kind]
	if !ok {
		return tree
	}

	rest := append(node(kind, len(fields)), fields[:first]...)
	for i := first; i < len(fields); i += 2 {
		text, ok := fields[i+1].(string)
		if fields[i] != name || ok && slices.Contains(kept, text) {
			rest = append(rest, fields[i], fields[i+1])
		}
	}
	return rest
}

// LastProperty returns the text of the last property in an error's tree, if that has the name.
func LastProperty(tree any, name string) string {
	kind, fields, _ := split(tree)
	if kind == kindShared && len(fields) == 2 {
		kind, fields, _ = split(fields[1])
	}
	if n := len(fields); kind == kindError && n > firstProperty[kind] && fields[n-2] == name {
		text, _ := fields[n-1].(string)
		return text
	}
	return ""
}

// EncodeError returns the msgpack of an error without a stack.
func EncodeError(name, message string) []byte {
	class := name // runtime/values.js takes Error for an unknown one
	if name == "DataCloneError" {
		class = "DOMException"
	}
	b, _ := Encode(append(node(kindError, 4), class, name, message, "")) // strings cannot fail
	return b
}

// DescribeThrown returns the name and the message in the tree of an exception.
func DescribeThrown(tree any) (name, message string) {
	switch kind, fields, ok := split(tree); {
	case !ok:
		return "Error", fmt.Sprint(tree)
	case kind == kindShared:
		return DescribeThrown(fields[1])
	case kind == kindError:
		return fields[1].(string), fields[2].(string)
	}
	return "Error", "#<Object>"
}
