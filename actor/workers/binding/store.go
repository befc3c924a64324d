package binding

import (
	"slices"
	"strings"
)

// The classes whose objects are the stores. Stored data has these names, so they never change.
const (
	ClassD1    = "RingfenceD1"
	ClassKV    = "RingfenceKV"
	ClassR2    = "RingfenceR2"
	ClassBlob  = "RingfenceBlob" // its keys are BUCKET/RANDOM
	ClassQueue = "RingfenceQueue"
	ClassCron  = "RingfenceCron"
)

// LedgerPrefix begins the storage keys under which a store remembers its last writes.
const LedgerPrefix = "~write/"

// ListClasses returns the names of the stores' classes.
func ListClasses() []string {
	return []string{ClassD1, ClassKV, ClassR2, ClassBlob, ClassQueue, ClassCron}
}

// IsStoreClass reports whether name is one of ListClasses.
func IsStoreClass(name string) bool { return slices.Contains(ListClasses(), name) }

// Class returns the class of the store that such a binding names, or "" if it names none.
func (k Kind) Class() string {
	switch k {
	case D1:
		return ClassD1
	case KV:
		return ClassKV
	case R2:
		return ClassR2
	case Queue, Consumer:
		return ClassQueue
	}
	return ""
}

// Object returns the binding's store as Class/Key, or "" if it names none.
func (b Binding) Object() string {
	if class := b.Kind.Class(); class != "" {
		return class + "/" + b.Target
	}
	return ""
}

// MapStores returns the stores in env as Class/Key, by the names of their bindings.
func MapStores(all []Binding) map[string]string {
	stores := map[string]string{}
	for _, b := range all {
		if b.Name != "" && b.Object() != "" {
			stores[b.Name] = b.Object()
		}
	}
	return stores
}

// ListLeaving returns the bindings of before that name another store in after, or that are gone
// together with their store. A binding that was only renamed is not among them.
func ListLeaving(before, after []Binding) (leaving []Binding) {
	next := MapStores(after)
	for _, b := range before {
		if b.Name == "" || b.Object() == "" || next[b.Name] == b.Object() {
			continue
		}
		kept := slices.ContainsFunc(after, func(a Binding) bool { return a.Object() == b.Object() })
		if next[b.Name] != "" || !kept {
			leaving = append(leaving, b)
		}
	}
	return leaving
}

// NormalizeID returns the key of the store with an ID of Cloudflare. ok is false unless id has 32
// hexadecimal digits, with or without hyphens, and with or without KeyPrefix.
func NormalizeID(id string) (key string, ok bool) {
	key = strings.ToLower(strings.TrimPrefix(strings.TrimSpace(id), KeyPrefix))
	digits := strings.ReplaceAll(key, "-", "")
	if len(digits) != 32 || strings.Trim(digits, "0123456789abcdef") != "" {
		return "", false
	}
	return key, true
}

// Database is an entry of d1_databases, for the commands. It is not deployed.
type Database struct {
	Binding, Name, Key string
	MigrationsDir      string // absolute
	MigrationsPattern  string // within MigrationsDir; "" is *.sql
	MigrationsTable    string
}
