package shard

import "strings"

// A nested activation has no object of its own. Its key extends its parent's by a NUL, which no
// valid key contains. So the usual functions place its storage within the parent's storage, and its
// records within the parent's record MetaNested:
//
//	1‖class‖0‖key‖0‖ff‖/name‖0‖stored key
//	3‖class‖0‖key‖0‖ff‖/name‖0‖record
//
// Whatever copies or removes an object by its ranges therefore includes all that is nested in it.

// MetaNested is the prefix for the records of an object's nested activations.
const MetaNested byte = 255

const nestedMark = "\x00\xff/"

var (
	nameEscaper   = strings.NewReplacer("%", "%25", "\x00", "%00")
	nameUnescaper = strings.NewReplacer("%25", "%", "%00", "\x00")
)

// NestedKey returns the key of the activation that is nested in parent under a name. The name may
// contain NUL, but not the byte 0xff.
func NestedKey(parent, name string) string { return parent + nestedMark + nameEscaper.Replace(name) }

// SplitNested undoes all calls of [NestedKey]. The path is empty for the key of an object.
func SplitNested(key string) (root string, path []string) {
	root, rest, ok := strings.Cut(key, nestedMark)
	if !ok {
		return key, nil
	}

	for name := range strings.SplitSeq(rest, nestedMark) {
		path = append(path, nameUnescaper.Replace(name))
	}
	return root, path
}
