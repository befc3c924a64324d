package kv

import (
	"encoding/json"
	"math"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
)

// Cloudflare's limits.
const (
	MaxValue    = 25 << 20 // bytes; also of all values of one Get
	MinTTL      = 60       // seconds
	maxKey      = 512
	maxMetadata = 1024
	maxGetKeys  = 100
	maxListKeys = 1000
)

// maxExpiration keeps the width of expiry records fixed, and catches times in milliseconds.
const maxExpiration = 9_999_999_999

// The names of refusals. runtime/kv.js gives each the status that Cloudflare has. The texts are
// Cloudflare's too, because programs match them.
const (
	invalid    = "invalid"
	tooLarge   = "too-large"
	keyTooLong = "key-too-long"
)

// Entry is a key with its value. Get leaves Key and TTL empty.
type Entry struct {
	Key        string            `json:"key,omitempty"`
	Value      codec.SharedBytes `json:"value,omitempty"`
	Metadata   string            `json:"metadata,omitempty"`   // JSON
	Expiration int64             `json:"expiration,omitempty"` // Unix seconds; 0: never
	TTL        int64             `json:"ttl,omitempty"`        // seconds; overrides Expiration
}

// Check returns the error with which Put would refuse the entry. It ignores the clock: otherwise
// the retry of a write that has been applied could be refused.
func (e Entry) Check() error {
	switch {
	case len(e.Value) > MaxValue:
		return actor.Fail(tooLarge, "Value length of %d exceeds limit of %d.", len(e.Value),
			MaxValue)
	case len(e.Metadata) > maxMetadata:
		return actor.Fail(tooLarge, "Metadata length of %d exceeds limit of %d.", len(e.Metadata),
			maxMetadata)
	case e.Metadata != "" && !(utf8.ValidString(e.Metadata) && json.Valid([]byte(e.Metadata))):
		return actor.Fail(invalid, "Metadata must be valid JSON.")
	case e.TTL != 0 && e.TTL < MinTTL:
		return actor.Fail(invalid,
			"Invalid expiration_ttl of %d. Expiration TTL must be at least %d.", e.TTL, MinTTL)
	case e.TTL > math.MaxInt32:
		return actor.Fail(invalid, "Invalid expiration_ttl of %d. Please specify seconds.", e.TTL)
	case e.Expiration < 0 || e.Expiration > maxExpiration:
		return refuseExpiration(e.Expiration)
	}
	return checkKeys(e.Key)
}

// HasExpired reports whether the entry would be hidden as soon as it is written.
func (e Entry) HasExpired(now int64) bool {
	return e.TTL == 0 && head{Expiration: e.Expiration}.hasExpired(now)
}

func (e Entry) countBytes() int { return len(e.Key) + len(e.Value) + len(e.Metadata) }

func refuseExpiration(seconds int64) error {
	return actor.Fail(invalid,
		"Invalid expiration of %d. Please specify seconds since the UNIX epoch.", seconds)
}

func checkKeys(keys ...string) error {
	for _, key := range keys {
		switch {
		case key == "":
			return actor.Fail(invalid, "Key names must not be empty")
		case key == "." || key == "..":
			return actor.Fail(invalid, "Illegal key name %q. Please use a different name.", key)
		case !utf8.ValidString(key):
			return actor.Fail(invalid, "Key names must be valid UTF-8")
		case len(key) > maxKey:
			return refuseLongKey(key)
		}
	}
	return nil
}

func refuseLongKey(key string) error {
	return actor.Fail(keyTooLong, "UTF-8 encoded length of %d exceeds key length limit of %d.",
		len(key), maxKey)
}

// A write of several keys must fit one storage batch. A key changes five records at most, apart
// from the parts that maxFreed bounds.
const (
	maxWriteKeys  = 1000
	maxWriteBytes = partBytes
)

// Batch collects the entries of one Put.
type Batch struct {
	Entries []Entry
	bytes   int
}

// Add adds an entry, or reports false if the batch has no room. An empty batch takes any entry.
func (b *Batch) Add(e Entry) bool {
	if !fitsOneWrite(len(b.Entries)+1, b.bytes+e.countBytes()) {
		return false
	}
	b.Entries, b.bytes = append(b.Entries, e), b.bytes+e.countBytes()
	return true
}

func fitsOneWrite(keys, bytes int) bool {
	return keys == 1 || keys <= maxWriteKeys && bytes <= maxWriteBytes
}

func checkWriteSize(keys, bytes int) error {
	if fitsOneWrite(keys, bytes) {
		return nil
	}
	return actor.Fail(tooLarge, "cannot write more than %d keys or %d bytes together; split them",
		maxWriteKeys, maxWriteBytes)
}
