package bucket

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"time"
)

// Memory is a bucket for tests. Set its fields before it is used.
type Memory struct {
	// Now is the bucket's clock. Nil means time.Now.
	Now func() time.Time
	// Before runs ahead of each operation, without a lock: "put", "get", "list" or "delete". It may
	// wait, but must return when ctx ends. If it returns an error, the operation fails and does
	// nothing.
	Before func(ctx context.Context, op, name string) error

	mu    sync.Mutex
	files map[string]memoryFile
}

type memoryFile struct {
	data     []byte
	modified time.Time
}

// NewMemory returns an empty bucket in memory.
func NewMemory() *Memory { return &Memory{files: map[string]memoryFile{}} }

func (m *Memory) String() string { return "memory:" }

func (m *Memory) begin(ctx context.Context, op, name string, invalid error) error {
	if invalid != nil {
		return invalid
	}
	if m.Before != nil {
		if err := m.Before(ctx, op, name); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// Put implements [Bucket].
func (m *Memory) Put(ctx context.Context, name string, data []byte) error {
	if err := m.begin(ctx, "put", name, checkName(name)); err != nil {
		return failed("store", m, name, err)
	}
	now := m.Now
	if now == nil {
		now = time.Now
	}
	file := memoryFile{bytes.Clone(data), now()}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.files[name] = file
	return nil
}

// Get implements [Bucket].
func (m *Memory) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	if err := m.begin(ctx, "get", name, checkRange(name, offset, length)); err != nil {
		return nil, failed("read", m, name, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	file, ok := m.files[name]
	if !ok {
		return nil, failed("read", m, name, ErrNotFound)
	}
	rest := file.data[min(offset, int64(len(file.data))):]
	return bytes.Clone(rest[:min(length, int64(len(rest)))]), nil
}

// List implements [Bucket].
func (m *Memory) List(ctx context.Context, dir string) ([]Entry, error) {
	dir, invalid := checkDir(dir)
	if err := m.begin(ctx, "list", dir, invalid); err != nil {
		return nil, failed("list", m, dir, err)
	}
	if dir != "" {
		dir += "/"
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var entries []Entry
	for name, file := range m.files {
		rest, ok := strings.CutPrefix(name, dir)
		if !ok {
			continue
		}
		if first, _, deeper := strings.Cut(rest, "/"); deeper {
			entries = append(entries, Entry{Name: first, Dir: true})
		} else {
			entries = append(entries,
				Entry{Name: rest, Size: int64(len(file.data)), Modified: file.modified})
		}
	}
	return sorted(entries), nil
}

// Delete implements [Bucket].
func (m *Memory) Delete(ctx context.Context, name string) error {
	if err := m.begin(ctx, "delete", name, checkName(name)); err != nil {
		return failed("delete", m, name, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.files, name)
	return nil
}
