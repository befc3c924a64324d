package js

import (
	"io"
	"maps"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/cache"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// This file connects package cache to the runtime.

// newCachePool returns the pool of the process. Each Runtime has its own caches in it, so a preview
// shares nothing with the Worker of its name.
func newCachePool(cfg Config, b *budget.Budget) *cache.Pool {
	if cfg.Parent != nil {
		return cfg.Parent.cachePool
	}
	return cache.NewPool(b)
}

// ForgetWorker empties the cache of a Worker that was undeployed. Call it before another Worker
// runs under that name. The Programs so far get no cache again, unless a later Keep names them:
// their last requests must not read or write the successor's entries.
func (rt *Runtime) ForgetWorker(name string) {
	rt.mu.Lock()
	defer rt.mu.Unlock()

	maps.DeleteFunc(rt.kept, func(p *program.Program, _ bool) bool { return p.Worker == name })
	for _, v := range rt.versions {
		if v.Worker == name {
			v.hasCache = false
		}
	}
	if c := rt.caches[name]; c != nil {
		c.Close()
		delete(rt.caches, name)
	}
}

// HasCaches reports whether a Worker has used the Cache API in this Runtime.
func (rt *Runtime) HasCaches() bool {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return len(rt.caches) > 0
}

// DeleteCached removes what was put until a time under a key from Config.OnCacheDelete. An empty
// worker or key means all.
func (rt *Runtime) DeleteCached(worker, key string, until time.Time) {
	var caches []*cache.Cache
	rt.mu.Lock()
	for name, c := range rt.caches {
		if worker == "" || worker == name {
			caches = append(caches, c)
		}
	}
	rt.mu.Unlock()

	for _, c := range caches {
		c.DeleteUntil(key, until)
	}
}

func (rt *Runtime) newCache(worker string) *cache.Cache {
	c := rt.cachePool.NewCache()
	if notify := rt.cfg.OnCacheDelete; notify != nil {
		c.OnDelete = func(key string) { notify(worker, key) }
	}
	return c
}

func cacheFuncs() map[string]stepFunc {
	all := map[string]stepFunc{}
	for name, f := range cache.Funcs {
		all[name] = func(s *step, a engine.Args) (any, error) { return f(cacheStep{s}, a) }
	}
	return all
}

// cacheStep implements cache.Step.
type cacheStep struct{ *step }

func (s cacheStep) Cache() *cache.Cache {
	rt, v := s.in.iso.rt, s.in.iso.version
	rt.mu.Lock()
	defer rt.mu.Unlock()

	if !v.hasCache || rt.closed {
		return nil
	}
	if rt.caches[v.Worker] == nil {
		rt.caches[v.Worker] = rt.newCache(v.Worker)
	}
	return rt.caches[v.Worker]
}

func (s cacheStep) Begin(a engine.Args) (func(any, error), error) {
	op, err := s.begin(a)
	return op.complete, err
}

// AfterGate does not delay a request to the Worker, which has no writes. So its client's next
// request finds what a put in waitUntil has stored.
func (s cacheStep) AfterGate(f func(error)) {
	if s.in.object == nil && s.in.mayLeaveAtOnce() {
		f(nil)
	} else {
		s.leave(f)
	}
}

func (s cacheStep) Decodes(coding string) bool { return s.in.iso.version.decodes(coding) }

func (s cacheStep) OpenBody(r io.Reader, length int64, coding string, release func()) []any {
	l := s.in.newInlet(s.in.newNumber())
	l.onClose(release)
	if coding != "" {
		l.openZipped(r, length, coding)
	} else {
		l.open(r, length)
	}
	return l.handle()
}

func (s cacheStep) HasSpareMemory(grown int) bool {
	iso := s.in.iso
	iso.vm.NoteGrowth(grown)
	return iso.rt.budget.Room() > iso.rt.budget.Limit()/16 && iso.vm.HasRoom(iso.rt.cfg.Memory/2)
}
