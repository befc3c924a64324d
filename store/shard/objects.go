package shard

import "bytes"

// An ObjectRange is a range of per-object keys. A shard contains two kinds: the objects' own
// storage, and the host's records about them. Both are sorted by the object's class and key.
type ObjectRange struct{ Start, End []byte }

// PrefixRange returns the range containing all keys that begin with prefix.
func PrefixRange(prefix []byte) ObjectRange { return ObjectRange{prefix, PrefixEnd(prefix)} }

// ObjectRanges returns the ranges covering a class's objects whose keys begin with prefix. An empty
// class selects all classes. If afterClass is not empty, the ranges start after the object
// afterClass/afterKey.
func ObjectRanges(class, prefix, afterClass, afterKey string) (storage, records ObjectRange) {
	of := func(kind byte) ObjectRange {
		start := []byte{kind}
		if class != "" {
			start = append(append(append(start, class...), 0), prefix...)
		}
		r := PrefixRange(start)
		if afterClass != "" {
			// In all that object's keys, its name is followed by a 0, so a 1 sorts after them.
			after := append(append(append(append([]byte{kind}, afterClass...), 0), afterKey...), 1)
			if bytes.Compare(after, r.Start) > 0 {
				r.Start = after
			}
		}
		return r
	}
	return of(kindObject), of(kindMeta)
}

// ParseObject parses a key from an object's storage or records. rest is whatever follows the
// object's name. All results alias b.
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
