package binding

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
)

// StoreEntry is a store as a Wrangler file names it. ID and Name may be empty.
type StoreEntry struct {
	Kind            Kind
	Worker, Binding string
	ID, Name        string
}

// Key returns the key of the entry's store. previous is the key that the binding has in the
// cluster, or "" for a first binding. bound has the keys of that kind which any Worker binds.
//
// Every command must choose through this function, or it would miss the Worker's data.
func (e StoreEntry) Key(previous string, bound []string) string {
	id, isID := NormalizeID(e.ID)
	own := e.Worker + "." + e.Binding

	switch {
	case isID && id == previous: // a stored binding may have a placeholder as its key
		return id
	case IsRealID(e.ID):
		return e.resolveID(id, bound)
	case e.ID != "" && previous == own:
		// Wrangler uploads a placeholder without the database_name beside it.
		return own
	case e.Name == "" && e.Kind != KV && previous == StoreTitle(own):
		// Wrangler has provisioned the binding, and has uploaded that name as any other.
		return previous
	}
	return cmp.Or(e.Name, own)
}

// resolveID returns the key from which an ID was derived, or else the ID.
func (e StoreEntry) resolveID(id string, bound []string) string {
	if slices.Contains(bound, id) {
		return id
	}

	own := e.Worker + "." + e.Binding
	candidates := []string{own}
	if e.Kind == D1 {
		candidates = append(candidates, StoreTitle(own), cmp.Or(e.Name, own))
	}
	for _, key := range slices.Concat(candidates, bound) {
		if StoreID(e.Kind, key) == id {
			return key
		}
	}
	return id
}

// KeyPrefix before an ID makes its digits count, even if they are those of a placeholder. Stored
// data may have such keys, which no new binding could reach otherwise.
const KeyPrefix = "key:"

// IsRealID reports whether id has 32 hexadecimal digits that are not all the same, or that follow
// KeyPrefix. Templates ship rows of one digit as placeholders, so as keys they would make unrelated
// projects share their data.
func IsRealID(id string) bool {
	key, ok := NormalizeID(id)
	digits := strings.ReplaceAll(key, "-", "")
	isMeant := strings.HasPrefix(strings.TrimSpace(id), KeyPrefix)
	return ok && (isMeant || strings.Trim(digits, digits[:1]) != "")
}

// StoreTitle returns the name under which Wrangler provisions the store with the key
// WORKER.BINDING. It returns any other key as it is.
func StoreTitle(key string) string {
	worker, name, ok := strings.Cut(key, ".")
	if !ok {
		return key
	}
	return worker + "-" + strings.ReplaceAll(strings.ToLower(name), "_", "-")
}

// StoreID returns the ID that Cloudflare's API shows for the key of a database or a namespace.
func StoreID(kind Kind, key string) string {
	if _, isID := NormalizeID(key); isID {
		return key
	}
	if kind == KV { // Wrangler asks for the ID with nothing but the title
		return DeriveID(kind, StoreTitle(key))
	}
	return DeriveID(kind, key)
}

// DeriveID returns the ID for the name of a database, or for the title of a namespace. Users keep
// these IDs in their files, so the function never changes.
func DeriveID(kind Kind, name string) string {
	sum := sha256.Sum256([]byte(string(kind) + "/" + name))
	sum[6] = sum[6]&0x0f | 0x40 // the form of Cloudflare's UUIDs
	sum[8] = sum[8]&0x3f | 0x80
	id := hex.EncodeToString(sum[:12])
	id += checkDigits(id)

	if kind == KV {
		return id
	}
	return strings.Join([]string{id[:8], id[8:12], id[12:16], id[16:20], id[20:]}, "-")
}

// IsDerivedID reports whether DeriveID has made id.
func IsDerivedID(id string) bool {
	key, ok := NormalizeID(id)
	digits := strings.ReplaceAll(key, "-", "")
	return ok && digits[24:] == checkDigits(digits[:24])
}

func checkDigits(digits string) string {
	sum := sha256.Sum256([]byte(digits))
	return hex.EncodeToString(sum[:4])
}

// DatabaseName returns the database_name of a binding to a database, or "" if it is unknown.
func (b Binding) DatabaseName() string {
	if _, isID := NormalizeID(b.Target); isID {
		return b.Export
	}
	return cmp.Or(b.Export, b.Target)
}
