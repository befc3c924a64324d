package acme

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// store is the cluster's vault. *vault.Client describes the methods.
type store interface {
	Get(ctx context.Context, key string) (*vault.Entry, error)
	GetLatest(ctx context.Context, key string) (*vault.Entry, error)
	List(ctx context.Context, prefix string) ([]string, error)
	Put(ctx context.Context, key string, value []byte) error
	Swap(ctx context.Context, key string, known uint64, value []byte) (*vault.Entry, bool, error)
	IsHeld(context.Context) (bool, error)
}

// storage implements certmagic.Storage, for the account and the challenges.
type storage struct {
	vault      store
	get        func(ctx context.Context, key string) (*vault.Entry, error)
	locks      *locks
	running    context.Context // that of the Manager
	generation func() string
	unlocks    sync.Map // by the name of the lock
}

const (
	storagePrefix = "certmagic/"
	accountsPart  = "/users/" // of certmagic's keys
)

// locate returns the key in the vault. Each generation has an account of its own.
func (s *storage) locate(key string) string {
	if strings.Contains(key, accountsPart) {
		key += formatGeneration(s.generation())
	}
	return storagePrefix + key
}

func formatGeneration(generation string) string {
	if generation == "" {
		return ""
	}
	return "#" + generation
}

func (s *storage) Store(ctx context.Context, key string, value []byte) error {
	return s.vault.Put(ctx, s.locate(key), value)
}

func (s *storage) Load(ctx context.Context, key string) ([]byte, error) {
	e, err := s.get(ctx, s.locate(key))
	if err != nil {
		return nil, err
	} else if e == nil {
		return nil, fs.ErrNotExist
	}
	return e.Value, nil
}

// Delete ignores its context. certmagic cleans up with one that never ends, and the process would
// not stop while the vault does not answer.
func (s *storage) Delete(_ context.Context, key string) error {
	ctx, cancel := outlast(s.running)
	defer cancel()
	return s.vault.Put(ctx, s.locate(key), nil)
}

// Exists cannot fail. It reports true during an outage, or certmagic would order again.
func (s *storage) Exists(ctx context.Context, key string) bool {
	_, err := s.Load(ctx, key)
	return !errors.Is(err, fs.ErrNotExist)
}

// List is not needed to order a certificate.
func (s *storage) List(context.Context, string, bool) ([]string, error) {
	return nil, errors.ErrUnsupported
}

// Stat is not needed to order a certificate.
func (s *storage) Stat(context.Context, string) (certmagic.KeyInfo, error) {
	return certmagic.KeyInfo{}, errors.ErrUnsupported
}

func (s *storage) Lock(ctx context.Context, name string) error {
	for {
		_, unlock, err := s.locks.tryLock(ctx, storagePrefix+name)
		if unlock != nil {
			s.unlocks.Store(name, unlock)
			return nil
		}
		if err := errors.Join(err, sleep.For(ctx, 200*time.Millisecond)); err != nil {
			return err
		}
	}
}

func (s *storage) Unlock(_ context.Context, name string) error {
	if unlock, ok := s.unlocks.LoadAndDelete(name); ok {
		unlock.(func())()
	}
	return nil
}
