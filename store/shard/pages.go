package shard

// An object has a second key space beside its storage, for the pages of files. The key of a page is
// kind ‖ class ‖ 0 ‖ key ‖ 0 ‖ MetaPages ‖ name. It sorts last among the host's records about the
// object, so code that removes or lists an object finds its pages too.

// PagePrefix returns the prefix of the keys of an object's pages. No page has the prefix alone as
// its key. Neither class nor key may contain NUL.
func PagePrefix(class, key string) []byte { return MetaKey(class, key, MetaPages) }

// AppendPageKey appends the key of a page to b.
func AppendPageKey(b []byte, class, key, name string) []byte {
	return append(append(appendObject(b, kindMeta, class, key), MetaPages), name...)
}

// PageName returns the name in the key of a page. ok is false for any other key.
func PageName[T string | []byte](key T) (name T, ok bool) {
	record, name, ok := splitRecord(key)
	return name, ok && record == MetaPages
}

// splitRecord returns the number in a key that begins with a MetaKey, and what follows it.
func splitRecord[T string | []byte](key T) (record byte, rest T, ok bool) {
	if len(key) == 0 || key[0] != kindMeta {
		return 0, rest, false
	}
	for i, nuls := 1, 0; i < len(key)-1; i++ {
		if key[i] != 0 {
			continue
		}
		if nuls++; nuls == 2 {
			return key[i+1], key[i+2:], true
		}
	}
	return 0, rest, false
}

// IsLargePage reports whether key is that of a page with a name of more than one byte.
func IsLargePage[T string | []byte](key T) bool {
	name, ok := PageName(key)
	return ok && len(name) > 1
}

// IsUncached reports whether the host keeps a key out of an object's cache. Readers of large pages
// have a cache of their own, and an idempotency key is rarely asked for twice.
func IsUncached[T string | []byte](key T) bool {
	record, name, ok := splitRecord(key)
	return ok && (record == MetaPages && len(name) > 1 || record == MetaReply || record == MetaHashes)
}

// Scratch begins the names of scratch pages. Nothing writes them any more, but a stored database
// may have some: see package pagefile. They are part of the object's state only if another page
// refers to them, and they never count for its storage limit.
const Scratch = "\xff"
