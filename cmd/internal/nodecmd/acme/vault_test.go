package acme

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/node/vault"
)

// memory is a vault whose owner's clock is random.
type memory struct {
	down, full atomic.Bool
	beforePut  atomic.Pointer[func(key string)]

	mu      sync.Mutex
	entries map[string]*vault.Entry
}

func newMemory() *memory { return &memory{entries: map[string]*vault.Entry{}} }

func (m *memory) check(ctx context.Context) error {
	if m.down.Load() {
		return errors.New("no majority")
	}
	return ctx.Err()
}

func (m *memory) Get(ctx context.Context, key string) (*vault.Entry, error) {
	e, _, err := m.Swap(ctx, key, 2, nil)
	return e, err
}

func (m *memory) GetLatest(ctx context.Context, key string) (*vault.Entry, error) {
	return m.Get(ctx, key)
}

func (m *memory) List(ctx context.Context, prefix string) ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.entries)),
		func(key string) bool { return !strings.HasPrefix(key, prefix) }), m.check(ctx)
}

func (m *memory) Put(ctx context.Context, key string, value []byte) error {
	if f := m.beforePut.Load(); f != nil {
		(*f)(key)
	}
	for known := uint64(0); ; {
		e, swapped, err := m.Swap(ctx, key, known, value)
		known = 0
		if swapped || err != nil {
			return err
		} else if e != nil {
			known = e.Version
		}
	}
}

func (m *memory) Swap(ctx context.Context, key string, known uint64,
	value []byte) (*vault.Entry, bool, error) {
	if err := m.check(ctx); err != nil {
		return nil, false, err
	} else if value != nil && m.full.Load() {
		return nil, false, errors.New("the disk is full")
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if e := m.entries[key]; e == nil && known != 0 || e != nil && e.Version != known {
		return e, false, nil
	}
	delete(m.entries, key)
	if value != nil {
		m.entries[key] = &vault.Entry{Value: value, Version: rand.Uint64() | 1,
			Written: rand.Int64()}
	}
	return m.entries[key], true, nil
}

func (m *memory) IsHeld(ctx context.Context) (bool, error) { return false, m.check(ctx) }

// cutOff is a vault that one process may be unable to write.
type cutOff struct {
	*memory
	cut atomic.Bool
}

func (c *cutOff) Swap(ctx context.Context, key string, known uint64,
	value []byte) (*vault.Entry, bool, error) {
	if c.cut.Load() {
		return nil, false, errors.New("cut off")
	}
	return c.memory.Swap(ctx, key, known, value)
}
