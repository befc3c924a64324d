package cache

import (
	"container/heap"
	"container/list"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

const (
	// maxBody is Cloudflare's limit. An entry also gets at most half of the pool.
	maxBody = 512 << 20
	// smallEntry is the size up to which an entry is safe from the large ones: see shelf.
	smallEntry = 4 << 10
)

// Pool has the entries of a process. It is safe for concurrent use.
type Pool struct {
	budget *budget.Budget

	mu       sync.Mutex // only the budget is locked under it
	shelves  map[*shelf]struct{}
	expiries expiries
	size     int
	clock    uint64 // orders puts and deletes
	counts   Counts
}

// Counts are the events of a Pool so far.
type Counts struct {
	Hits, Misses uint64
	Dropped      uint64 // responses that were evicted early, or that were too large
}

// A shelf has the small entries of one Worker, or its large ones.
//
// The fullest shelf loses its least recently used entry first. With one order for all, any visitor
// could reset a rate limit by downloading large files.
type shelf struct {
	entries list.List // of *entry, the most recently used first
	size    int
}

// NewPool returns a Pool that uses the spare memory of a budget.
func NewPool(b *budget.Budget) *Pool { return &Pool{budget: b, shelves: map[*shelf]struct{}{}} }

// Counts returns the events so far.
func (p *Pool) Counts() Counts {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.counts
}

// Trim removes the entries that have expired, and those for which the budget has no room any more.
func (p *Pool) Trim() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.trim()
}

// The remaining methods must be called with the lock held.

func (p *Pool) trim() {
	now := time.Now()
	for len(p.expiries) > 0 && !now.Before(p.expiries[0].Expires) {
		p.remove(p.expiries[0])
	}

	for room := p.budget.CacheRoom(); p.size > room; {
		p.remove(p.fullestShelf().entries.Back().Value.(*entry))
		p.counts.Dropped++
	}
	p.budget.SetCached(p.size)
}

func (p *Pool) fullestShelf() (fullest *shelf) {
	for s := range p.shelves {
		if fullest == nil || s.size > fullest.size {
			fullest = s
		}
	}
	return fullest
}

// fits reports whether a body may have so many bytes.
func (p *Pool) fits(length int64) bool {
	return length <= int64(min(maxBody, p.budget.CacheRoom()/2))
}

func (p *Pool) add(e *entry, size int) {
	c := e.cache
	c.entries[e.key] = append(c.entries[e.key], e)
	c.keys[e.digest] = e.key
	heap.Push(&p.expiries, e)
	p.shelve(e, size)
}

// shelve gives an entry a size, and makes it the most recently used.
func (p *Pool) shelve(e *entry, size int) {
	p.unshelve(e)
	e.size = size
	e.shelf = &e.cache.small
	if size > smallEntry {
		e.shelf = &e.cache.large
	}

	e.place = e.shelf.entries.PushFront(e)
	e.shelf.size += size
	p.size += size
	p.shelves[e.shelf] = struct{}{}
}

func (p *Pool) unshelve(e *entry) {
	s := e.shelf
	if s == nil {
		return
	}

	s.entries.Remove(e.place)
	s.size -= e.size
	p.size -= e.size
	if s.entries.Len() == 0 {
		delete(p.shelves, s)
	}
	e.shelf = nil
}

// remove may be repeated. Those who read the entry keep its body.
func (p *Pool) remove(e *entry) {
	if e.isRemoved() {
		return
	}
	p.unshelve(e)
	heap.Remove(&p.expiries, e.index)
	e.body = body{}

	c := e.cache
	rest := slices.DeleteFunc(c.entries[e.key], func(other *entry) bool { return other == e })
	if len(rest) == 0 {
		delete(c.entries, e.key)
		delete(c.keys, e.digest)
	} else {
		c.entries[e.key] = rest
	}
}

// expiries is a heap of all entries.
type expiries []*entry

func (h expiries) Len() int           { return len(h) }
func (h expiries) Less(i, j int) bool { return h[i].Expires.Before(h[j].Expires) }

func (h expiries) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *expiries) Push(e any) {
	e.(*entry).index = len(*h)
	*h = append(*h, e.(*entry))
}

func (h *expiries) Pop() any {
	last := len(*h) - 1
	e := (*h)[last]
	*h = slices.Delete(*h, last, last+1)
	return e
}
