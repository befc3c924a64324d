package js

import (
	"context"
	"runtime"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/assets"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/program"
)

const (
	assetBytes = 256 << 20 // of the cache, for all files of a version; at most budget / 8
	// A file's size is known only after its read, so few are read at once. A large one keeps its
	// place among those while it waits for room, so that wait is short.
	assetReads = 8
	assetWait  = time.Second
)

// assetReader fills the cache of assets. A file is charged until Go collects it, because slow
// readers keep it after the cache has dropped it.
type assetReader struct {
	source  program.Source
	cache   *assets.Cache
	size    int             // of the cache
	account *budget.Account // a cleanup keeps it alive, and must not keep the cache
	reads   chan struct{}

	smallCompressors, largeCompressors chan struct{}
}

func newAssetReader(source program.Source, b *budget.Budget) *assetReader {
	r := &assetReader{source: source, account: new(b.Account(budget.Assets)),
		reads:            make(chan struct{}, assetReads),
		smallCompressors: make(chan struct{}, assetCompressors),
		largeCompressors: make(chan struct{}, assetCompressors)}
	r.size = min(assetBytes, b.Limit()/8)
	r.cache = assets.NewCache(r.size, r.readFile)
	return r
}

// readFile takes the hash of a file, or that with a coding for its compressed copy.
func (r *assetReader) readFile(ctx context.Context, key string) ([]byte, error) {
	hash, coding, compressed := strings.Cut(key, codingMark)
	if compressed {
		return r.charge(r.compressFile(ctx, hash, coding))
	}
	select {
	case r.reads <- struct{}{}:
		defer func() { <-r.reads }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return r.charge(r.source.File(ctx, hash))
}

func (r *assetReader) charge(content []byte, err error) ([]byte, error) {
	if err == nil {
		err = r.chargeFile(len(content))
	}
	if err != nil {
		return nil, err
	}
	r.account.ReleaseWith(content)
	return content, nil
}

func (r *assetReader) chargeFile(size int) error {
	if size <= budget.Small { // pages must load beside large downloads
		r.account.Add(size)
		return nil
	}
	if r.account.TryTake(size) {
		return nil
	}
	r.cache.Clear()
	runtime.GC()
	ctx, cancel := context.WithTimeout(context.Background(), assetWait)
	defer cancel()
	if r.account.Wait(ctx, size) == nil {
		return nil
	}
	return r.account.Take(size) // it counts the refusal
}
