package cache

import (
	"container/list"
	"crypto/rand"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/cache/rules"
)

const (
	// entryBytes is about what an entry takes besides its texts and its body.
	entryBytes = 512
	// maxVariants bounds the entries of one key, because visitors choose the values for Vary.
	maxVariants = 64
	// copiedBody is the size up to which an answer has a copy of the body.
	copiedBody = 64 << 10
)

// Cache has the entries of one Worker. It is safe for concurrent use.
type Cache struct {
	// OnDelete, if not nil, gets the digest of each key that the Worker deletes, even without an
	// entry. It must not wait. Set it before the first use.
	OnDelete func(digest string)

	pool *Pool // its lock guards the fields below, and the entries

	entries      map[key][]*entry // the oldest first; nil after Close
	keys         map[digest]key   // those of entries
	small, large shelf
}

type key struct {
	name string // empty for caches.default
	url  string
}

// An entry is in the pool from the start of its put, so that bodies on their way are bounded and
// evicted like all others. Only a committed one is found.
type entry struct {
	rules.Stored
	cache     *Cache
	key       key
	began     uint64 // by Pool.clock
	beganAt   time.Time
	digest    digest
	body      body
	committed bool

	size  int
	shelf *shelf // nil once it is removed
	place *list.Element
	index int // in Pool.expiries

	readers int
	reading *budget.Account // has the body while there are readers
}

func (e *entry) isRemoved() bool { return e.shelf == nil }

// NewCache returns an empty Cache.
func (p *Pool) NewCache() *Cache {
	return &Cache{pool: p, entries: map[key][]*entry{}, keys: map[digest]key{}}
}

// Close removes all entries. The Cache stores nothing from then on.
func (c *Cache) Close() {
	p := c.pool
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, s := range []*shelf{&c.small, &c.large} {
		for s.entries.Len() > 0 {
			p.remove(s.entries.Front().Value.(*entry))
		}
	}
	c.entries = nil
	p.trim()
}

// A put is a response on its way into the cache.
type put struct {
	*entry
	request rules.Header
}

// beginPut returns nil if the response must not be stored. length is negative if it is unknown.
func (c *Cache) beginPut(k key, request rules.Header, response rules.Head, length int64) *put {
	stored, ok := rules.Admit(request, response, time.Now())
	if !ok {
		return nil
	}
	size := entryBytes + len(k.name) + len(k.url) + stored.Size()
	sum := k.digest()

	p := c.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	p.clock++
	e := &entry{Stored: stored, cache: c, key: k, digest: sum, began: p.clock, beganAt: time.Now()}
	switch {
	case c.entries == nil:
	case !p.fits(max(length, int64(size))):
		p.counts.Dropped++
	default:
		p.add(e, size)
		p.trim()
	}
	return &put{e, request}
}

// write adds to the body, and reports whether the response can still be stored.
func (w *put) write(piece []byte) bool {
	p := w.cache.pool
	p.mu.Lock()
	defer p.mu.Unlock()

	if w.isRemoved() {
		return false
	}
	if p.fits(w.body.length + int64(len(piece))) {
		p.shelve(w.entry, w.size+w.body.append(piece))
	} else {
		p.remove(w.entry)
		p.counts.Dropped++
	}
	p.trim()
	return !w.isRemoved()
}

// abandon ends a put without storing its response.
func (w *put) abandon() {
	p := w.cache.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	p.remove(w.entry)
	p.trim()
}

// commit replaces what earlier puts have stored for the request, even if the new response has found
// no room. Puts that began later stay, so the order in which bodies end does not matter.
func (w *put) commit() {
	c, p := w.cache, w.cache.pool
	p.mu.Lock()
	defer p.mu.Unlock()

	w.committed = true
	for _, e := range slices.Clone(c.entries[w.key]) {
		if e.began < w.began && e.Serves(w.request) {
			p.remove(e)
		}
	}
	for len(c.entries[w.key]) > maxVariants {
		p.remove(c.entries[w.key][0])
		p.counts.Dropped++
	}
	p.trim()
}

// beginDelete returns a function that removes all variants whose put has begun by now. It reports
// whether there was one.
func (c *Cache) beginDelete(k key) (commit func() bool) {
	p := c.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	began := p.clock

	return func() (found bool) {
		if c.OnDelete != nil {
			c.OnDelete(string(k.digest()))
		}

		p.mu.Lock()
		defer p.mu.Unlock()
		now := time.Now()
		for _, e := range slices.Clone(c.entries[k]) {
			if e.began <= began {
				found = found || e.committed && now.Before(e.Expires)
				p.remove(e)
			}
		}
		p.trim()
		return found
	}
}

// A hit is the answer to a match.
type hit struct {
	rules.Answer
	body    io.Reader
	release func() // call it when the body is no longer read
}

// match returns nil for a miss.
func (c *Cache) match(k key, request rules.Header) *hit {
	p := c.pool
	p.mu.Lock()
	defer p.mu.Unlock()

	now := time.Now()
	for _, e := range slices.Backward(c.entries[k]) {
		if !e.committed || !now.Before(e.Expires) || !e.Serves(request) {
			continue
		}
		if h := e.answer(request, now); h != nil {
			e.shelf.entries.MoveToFront(e.place)
			p.counts.Hits++
			return h
		}
	}
	p.counts.Misses++
	return nil
}

// answer returns nil if the budget has no room for the readers. Call it with the lock held.
//
// A slow reader keeps the body after an eviction. So a body counts as data in flight while it is
// read, once for all its readers.
func (e *entry) answer(request rules.Header, now time.Time) *hit {
	a := e.Answer(request, e.body.length, now, rand.Text)
	h := &hit{Answer: a, body: e.body.open(a.Parts), release: func() {}}
	if h.isCopied() {
		return h
	}

	p := e.cache.pool
	if e.readers == 0 {
		e.reading = new(p.budget.Account(budget.Bodies))
		if !e.reading.TryTake(e.size) {
			return nil
		}
	}
	e.readers++
	h.release = sync.OnceFunc(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		e.readers--
		if e.readers == 0 {
			e.reading.Close()
		}
	})
	return h
}

// coding returns the Content-Encoding that the stored bytes have, or "".
func (h *hit) coding() string {
	if !h.Encoded || h.Length() == 0 {
		return ""
	}
	return h.Header.Get("content-encoding")
}

func (h *hit) isCopied() bool { return h.Length() <= copiedBody && h.coding() == "" }
