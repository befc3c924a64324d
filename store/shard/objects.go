package shard

import "bytes"

// ObjectRange is a range of object keys. A shard has two kinds of them: the objects' storage, and
// the host's records about objects. Both are sorted by class and key of the object.
type ObjectRange struct{ Start, End []byte }

// PrefixRange returns the range of the keys that begin with prefix.
func PrefixRange(prefix []byte) ObjectRange { return ObjectRange{prefix, PrefixEnd(prefix)} }

// ObjectRanges returns the ranges of the objects of a class whose keys begin with prefix. If class
// is empty, it returns those of all classes. If afterClass is not empty, the ranges begin after the
// object afterClass, afterKey.
func ObjectRanges(class, prefix, afterClass, afterKey string) (storage, records ObjectRange) {
	of := func(kind byte) ObjectRange {
		start := []byte{kind}
		if class != "" {
			start = append(append(append(start, class...), 0), prefix...)
		}
		r := PrefixRange(start)
		if afterClass != "" {
			// All keys of that object continue with 0 after its own key.
			after := append(append(append(append([]byte{kind}, afterClass...), 0), afterKey...), 1)
			if bytes.Compare(after, r.Start) > 0 {
				r.Start = after
			}
		}
		return r
	}
	return of(kindObject), of(kindMeta)
}

// ParseObject returns the parts of a key of an object's storage or of a record about an object.
// rest is what follows the object's name. All parts alias b.
func ParseObject(b []byte) (class, key, rest []byte, ok bool) {
	if len(b) == 0 || b[0] != kindObject && b[0] != kindMeta {
		return nil, nil, nil, false
	}
	class, rest, ok = bytes.Cut(b[1:], []byte{0})
	if ok {
		key, rest, ok = bytes.Cut(rest, []byte{0})
	}
	return class, key, rest, ok && len(class) > 0 && len(key) > 0
}
