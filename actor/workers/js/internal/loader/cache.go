package loader

import "time"

// MinEntry is the least that an entry counts, so that a bound on bytes also bounds their number.
const MinEntry = 64 << 10

// Cache has the Workers that get may reuse. Its zero value is empty.
type Cache[K comparable, V any] struct {
	entries map[K]*entry[V]
	bytes   int
}

type entry[V any] struct {
	value  V
	owner  string
	size   int
	usedAt time.Duration
}

// Get returns the value of a key, and counts that as a use.
func (c *Cache[K, V]) Get(key K, now time.Duration) (value V, ok bool) {
	e := c.entries[key]
	if e == nil {
		return value, false
	}
	e.usedAt = now
	return e.value, true
}

// Put adds or replaces an entry of a deployed Worker.
func (c *Cache[K, V]) Put(key K, value V, owner string, size int, now time.Duration) {
	if c.entries == nil {
		c.entries = map[K]*entry[V]{}
	}
	c.Remove(key)

	size = max(size, MinEntry)
	c.entries[key] = &entry[V]{value, owner, size, now}
	c.bytes += size
}

// Remove removes an entry, if it exists.
func (c *Cache[K, V]) Remove(key K) {
	if e := c.entries[key]; e != nil {
		c.bytes -= e.size
		delete(c.entries, key)
	}
}

// All yields each value with the time of its last use. The caller may remove entries meanwhile.
func (c *Cache[K, V]) All(yield func(V, time.Duration) bool) {
	for _, e := range c.entries {
		if !yield(e.value, e.usedAt) {
			return
		}
	}
}

// Excess returns the value to remove next if the cache has more than limit bytes. It is the least
// recently used of the largest owner, so that one Worker's IDs cannot displace those of the others.
func (c *Cache[K, V]) Excess(limit int) (value V, ok bool) {
	if c.bytes <= limit {
		return value, false
	}

	owned := map[string]int{}
	for _, e := range c.entries {
		owned[e.owner] += e.size
	}
	var worst *entry[V]
	for _, e := range c.entries {
		if worst == nil || owned[e.owner] > owned[worst.owner] ||
			owned[e.owner] == owned[worst.owner] && e.usedAt < worst.usedAt {
			worst = e
		}
	}
	return worst.value, true
}
