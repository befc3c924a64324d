package shard

// Besides its storage, each object has a second key space for file pages. A page's key is kind ‖
// class ‖ 0 ‖ key ‖ 0 ‖ MetaPages ‖ name. Pages sort after the host's records for the object, so
// code that removes or lists an object also finds its pages.

// PagePrefix returns the prefix shared by an object's page keys. The prefix alone is never a page's
// key. Neither class nor key may contain NUL.
func PagePrefix(class, key string) []byte { return MetaKey(class, key, MetaPages) }

// AppendPageKey appends a page's key to b.
func AppendPageKey(b []byte, class, key, name string) []byte {
	return append(append(appendObject(b, kindMeta, class, key), MetaPages), name...)
}

// PageName extracts the name from a page key, which may be a nested activation's. ok is false for
// any other key.
func PageName[T string | []byte](key T) (name T, ok bool) {
	record, name, ok := splitRecord(key)
	return name, ok && record == MetaPages
}

// splitRecord splits a key beginning with a MetaKey into its record number and the remainder. The
// record is that of the innermost activation. It is MetaNested only for the bounds of ranges.
func splitRecord[T string | []byte](key T) (record byte, rest T, ok bool) {
	if len(key) == 0 || key[0] != kindMeta {
		return 0, rest, false
	}
	for i, nuls := 1, 0; i < len(key)-1; i++ {
		if key[i] != 0 {
			continue
		}
		if nuls++; nuls == 2 {
			name := key[i+1:]
			if name[0] == MetaNested {
				if n := NestingLen(name); n < len(name) {
					name = name[n:]
				}
			}
			return name[0], name[1:], true
		}
	}
	return 0, rest, false
}

// IsLargePage reports whether key belongs to a page whose name is longer than one byte.
func IsLargePage[T string | []byte](key T) bool {
	name, ok := PageName(key)
	return ok && len(name) > 1
}

// IsUncached reports whether the host keeps key out of the object's cache. Readers of large pages
// maintain their own cache, and an idempotency key is rarely looked up twice.
func IsUncached[T string | []byte](key T) bool {
	record, name, ok := splitRecord(key)
	return ok && (record == MetaPages && len(name) > 1 || record == MetaReply || record == MetaHashes)
}

// Scratch is the name prefix for scratch pages. They are no longer written, but stored databases
// may still contain some; see package pagefile. They belong to the object's state only if another
// page refers to them, and never count towards its storage limit.
const Scratch = "\xff"
