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
//
// Functions that classify a record, such as [PageName] and [RecordOf], look through the nesting, so
// a nested page is a page. [ParseObject] returns the root, and [ParseNested] the activation.
//
// A Go class may store keys that begin with [NestedPrefix]. Only the class tells whether such a key
// is nested, so nothing here interprets storage keys unless the caller asks for it.

// MetaNested is the prefix for the records of an object's nested activations.
const MetaNested byte = 255

// NestedPrefix begins the names of all stored keys and records that are nested in an activation.
const NestedPrefix = "\xff/"

const nestedMark = "\x00" + NestedPrefix

var (
	nameEscaper   = strings.NewReplacer("%", "%25", "\x00", "%00")
	nameUnescaper = strings.NewReplacer("%25", "%", "%00", "\x00")
)

// NestedKey returns the key of the activation that is nested in parent under a name. The name may
// contain NUL, but not the byte 0xff.
func NestedKey(parent, name string) string { return parent + nestedMark + EscapeNested(name) }

// EscapeNested returns a name as it is stored, with %00 for NUL and %25 for %.
func EscapeNested(name string) string { return nameEscaper.Replace(name) }

// UnescapeNested undoes [EscapeNested]. Any other % stands for itself.
func UnescapeNested(stored string) string { return nameUnescaper.Replace(stored) }

// IsNested reports whether key is a [NestedKey].
func IsNested(key string) bool { return strings.IndexByte(key, 0) >= 0 }

// RootKey returns the key of the object in which key is nested, or key if it is not nested.
func RootKey(key string) string {
	root, _, _ := strings.Cut(key, "\x00")
	return root
}

// SplitNested undoes all calls of [NestedKey]. The path is empty for the key of an object.
func SplitNested(key string) (root string, path []string) {
	root, rest, ok := strings.Cut(key, nestedMark)
	if !ok {
		return key, nil
	}

	for name := range strings.SplitSeq(rest, nestedMark) {
		path = append(path, UnescapeNested(name))
	}
	return root, path
}

// ParseNested is like [ParseObject], but key is that of the innermost activation that owns b, and
// rest is what follows it. Use it on storage keys only if the class is a Worker's.
func ParseNested(b []byte) (class, key, rest []byte, ok bool) {
	class, key, rest, ok = ParseObject(b)
	if !ok {
		return class, key, rest, false
	}

	n := NestingLen(rest)
	return class, b[2+len(class):][:len(key)+n], rest[n:], true
}

// NestingLen returns how many leading bytes of a stored key's or record's name select a nested
// activation. It is 0 if the name belongs to the activation itself.
func NestingLen[T string | []byte](name T) (n int) {
	for n+1 < len(name) && name[n] == NestedPrefix[0] && name[n+1] == NestedPrefix[1] {
		end := n + len(NestedPrefix)
		for end < len(name) && name[end] != 0 {
			end++
		}
		if end == len(name) {
			break
		}
		n = end + 1
	}
	return n
}

// IsNestedRecord reports whether key lies within an object's record [MetaNested].
func IsNestedRecord(key []byte) bool {
	_, _, rest, ok := ParseObject(key)
	return ok && key[0] == kindMeta && len(rest) > 0 && rest[0] == MetaNested
}

// RecordPrefix returns the prefix shared by all records of an activation and its descendants.
func RecordPrefix(class, key string) []byte {
	return appendObject(make([]byte, 0, len(class)+len(key)+3), kindMeta, class, key)
}

// TreeRanges returns the ranges covering an activation and all its descendants.
func TreeRanges(class, key string) (storage, records ObjectRange) {
	return PrefixRange(ObjectPrefix(class, key)), PrefixRange(RecordPrefix(class, key))
}

// NestedRanges returns the ranges covering an activation's descendants, but not itself.
func NestedRanges(class, key string) (storage, records ObjectRange) {
	return PrefixRange(append(ObjectPrefix(class, key), NestedPrefix...)),
		PrefixRange(append(RecordPrefix(class, key), NestedPrefix...))
}
