package cache

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"
)

// A digest names a key to other processes. Visitors choose URLs, which may be long or secret.
type digest string

// digest must be the same in all releases.
func (k key) digest() digest {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %s%s", len(k.name), k.name, k.url))
	return digest(hex.EncodeToString(sum[:16]))
}

// DeleteUntil applies another process's deletion: it removes the entries whose put had begun by
// then. keyDigest is from OnDelete, or empty for all keys.
func (c *Cache) DeleteUntil(keyDigest string, until time.Time) {
	p := c.pool
	p.mu.Lock()
	defer p.mu.Unlock()

	remove := func(k key) {
		for _, e := range slices.Clone(c.entries[k]) {
			if !e.beganAt.After(until) {
				p.remove(e)
			}
		}
	}
	if keyDigest == "" {
		for k := range c.entries {
			remove(k)
		}
	} else if k, ok := c.keys[digest(keyDigest)]; ok {
		remove(k)
	}
	p.trim()
}
