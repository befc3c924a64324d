package assets

import (
	"container/list"
	"context"
	"sync"
	"time"
)

// Cache keeps the files that were used last. It is safe for concurrent use.
type Cache struct {
	most int
	read func(ctx context.Context, hash string) ([]byte, error)

	mu     sync.Mutex
	files  map[string]*file
	recent list.List // of the *file that have been read, the last used first
	size   int
}

type file struct {
	hash    string
	ready   chan struct{} // closed when content and err are set
	content []byte
	err     error
	place   *list.Element
}

// overhead is about what a file costs beside its content.
const overhead = 256

const readTime = 30 * time.Second

// NewCache returns a cache of at most so many bytes. It calls read for a file that it lacks.
func NewCache(bytes int, read func(ctx context.Context, hash string) ([]byte, error)) *Cache {
	return &Cache{most: bytes, read: read, files: map[string]*file{}}
}

// Get returns the content of a file. Do not change it. All who ask meanwhile share one read, or a
// crowd would hold as many copies.
func (c *Cache) Get(ctx context.Context, hash string) ([]byte, error) {
	f := c.open(hash)
	select {
	case <-f.ready:
		return f.content, f.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Prepare reports whether Get would not wait. Otherwise the file is read meanwhile.
func (c *Cache) Prepare(hash string) bool {
	select {
	case <-c.open(hash).ready:
		return true
	default:
		return false
	}
}

func (c *Cache) open(hash string) *file {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.files[hash]
	if f == nil {
		f = &file{hash: hash, ready: make(chan struct{})}
		c.files[hash] = f
		go c.fill(f)
	} else if f.place != nil {
		c.recent.MoveToFront(f.place)
	}
	return f
}

// fill has a context of its own, because others still wait when the first caller has left.
func (c *Cache) fill(f *file) {
	defer close(f.ready)
	ctx, cancel := context.WithTimeout(context.Background(), readTime)
	defer cancel()
	f.content, f.err = c.read(ctx, f.hash)
	c.mu.Lock()
	defer c.mu.Unlock()
	if f.err != nil {
		delete(c.files, f.hash)
		return
	}
	f.place = c.recent.PushFront(f)
	c.size += len(f.content) + overhead
	c.shrink(c.most)
}

// Clear drops all files that have been read.
func (c *Cache) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shrink(0)
}

func (c *Cache) shrink(size int) {
	for c.size > size {
		old := c.recent.Remove(c.recent.Back()).(*file)
		delete(c.files, old.hash)
		c.size -= len(old.content) + overhead
	}
}
