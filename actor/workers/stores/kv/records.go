package kv

import "fmt"

// The prefixes of storage keys. They and head are a data format: see actor/host/README.md.
const (
	expiryPrefix = "expiry/"
	headPrefix   = "key/"
	orphanPrefix = "orphan/"
	partPrefix   = "part/"
)

const (
	// maxInline bounds a value within its head, so that List does not read large values.
	maxInline = 4 << 10
	partBytes = 1 << 20
)

// head is the record of a key.
type head struct {
	Size       int    `json:"size"`
	Value      []byte `json:"value,omitempty"`
	Parts      string `json:"parts,omitempty"` // the ID of the parts that replace Value
	Metadata   string `json:"metadata,omitempty"`
	Expiration int64  `json:"expiration,omitempty"`
}

func (h head) hasExpired(now int64) bool { return h.Expiration != 0 && h.Expiration <= now }

func nameExpiry(at int64, key string) string {
	return fmt.Sprintf("%s%010d/%s", expiryPrefix, at, key)
}

// nameParts returns the storage keys of a value's parts, in order.
func nameParts(id string, size int) (keys []string) {
	for i := 0; i*partBytes < size; i++ {
		keys = append(keys, fmt.Sprintf("%s%s/%02d", partPrefix, id, i))
	}
	return keys
}
