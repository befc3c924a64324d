package tokens

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

const (
	pollTime = time.Second // between two reads of the list, and the limit of one
	// StaleTime is how long a node accepts tokens without having read the list.
	StaleTime = time.Minute

	listKey    = "tokens" // in the object vault.Cluster
	listRecord = "tokens" // in the node's data directory
)

var errNoTLS = errors.New("tokens and revocations need a cluster with --tls")

// Records are small values in a node's data directory.
type Records interface {
	Record(name string) (value []byte, ok bool, err error)
	PutRecord(name string, value []byte) error
}

// Config connects a Service to its node.
type Config struct {
	Files   *secure.Files // nil without --tls
	Vault   *vault.Client // of the object vault.Cluster
	Records Records
	// Addr is the address for new tokens. If it is empty, their creator chooses one.
	Addr string
	// Settings returns what a new node needs beside its certificate. It may be nil.
	Settings func() ([]byte, error)
	// Disconnect closes the connections of the peers that refuse returns true for.
	Disconnect func(refuse func(tcp.Principal) bool)
	// NoteChange logs a change with the sender of ctx.
	NoteChange func(ctx context.Context, action, subject string)
	Logger     *slog.Logger
}

// Service keeps one node on the newest list. It is safe for concurrent use.
type Service struct {
	cfg     Config
	reading singleflight.Group
	limits  limits
	api     string

	mu      sync.Mutex
	list    *List
	version uint64    // of the list's entry in the vault
	read    time.Time // when the last successful read began; zero before the first
}

// NewService returns a Service that begins with the list that the node had when it last ran.
// Without that, a restart would let revoked certificates in until the cluster has a majority.
func NewService(cfg Config) (*Service, error) {
	s := &Service{cfg: cfg, list: new(List)}
	b, found, err := cfg.Records.Record(listRecord)
	if err == nil && found {
		s.list, err = decodeList(b)
	}
	return s, err
}

// SetAPI sets Token.API of new tokens. Call it before the node runs.
func (s *Service) SetAPI(url string) { s.api = url }

func decodeList(b []byte) (*List, error) {
	l := new(List)
	if err := json.Unmarshal(b, l); err != nil {
		return nil, fmt.Errorf("the list of tokens is damaged: %w", err)
	}
	return l, nil
}

// Follow reads the list until ctx ends, and disconnects the peers that it no longer admits.
func (s *Service) Follow(ctx context.Context) {
	if s.cfg.Files == nil {
		return
	}
	for stored := s.getList().Revision; ctx.Err() == nil; sleep.For(ctx, pollTime) {
		s.refresh()
		l := s.getList()
		if l.Revision == 0 {
			continue
		}
		s.cfg.Disconnect(func(who tcp.Principal) bool { return s.check(who) != nil })
		if l.Revision != stored && s.store(l) == nil {
			stored = l.Revision
		}
	}
}

func (s *Service) store(l *List) error {
	b, err := json.Marshal(l)
	if err != nil {
		return err
	}
	return s.cfg.Records.PutRecord(listRecord, b)
}

func (s *Service) getList() *List {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.list
}

// refresh tries to read the list. Concurrent calls share one read, which may have begun earlier.
// It reports whether the read has succeeded.
func (s *Service) refresh() bool {
	_, err, _ := s.reading.Do("", func() (any, error) {
		ctx, cancel := context.WithTimeout(context.Background(), pollTime)
		defer cancel()
		s.mu.Lock()
		known, began := s.version, time.Now()
		s.mu.Unlock()
		e, err := s.cfg.Vault.GetChanged(ctx, listKey, known)
		if err == nil {
			err = s.adopt(e, began)
		}
		return nil, err
	})
	return err == nil
}

// Refresh tries to read all changes that were complete when it was called.
// It reports whether it has.
func (s *Service) Refresh() bool {
	s.refresh()
	return s.refresh() // the first read may have begun before the last change
}

// refreshFor reads the list if it lacks a token, which another node may just have created. If that
// fails, the token must not count as unknown: its holder would give up.
//
// It also reads if it never has. A node knows the tokens that it has created since its start, and
// would refuse them until its next poll.
func (s *Service) refreshFor(id string) error {
	s.mu.Lock()
	known := !s.read.IsZero() && s.list.find(id) != nil
	s.mu.Unlock()
	if known || s.Refresh() || s.getList().find(id) != nil {
		return nil
	}
	_, err := s.getRecent()
	return cmp.Or(err, errUnread)
}

var errUnread = transport.Refuse(transport.CodeBusy, "cannot accept tokens: this node cannot "+
	"read their list; if this persists, run `doctor` as root on a server")

// adopt takes an entry that was the newest at a time. It has no Value if it is the known one.
func (s *Service) adopt(e *vault.Entry, at time.Time) (err error) {
	var l *List
	if e != nil && e.Value != nil {
		if l, err = decodeList(e.Value); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// A node that has lost the shard may still answer, and would undo a revocation.
	if l != nil && l.Revision >= s.list.Revision {
		s.list, s.version = l, e.Version
	}
	if at.After(s.read) {
		s.read = at
	}
	return nil
}

// update changes the list in the vault. change may run several times, and must replace the slices
// that it changes.
func (s *Service) update(ctx context.Context, change func(*List) error) error {
	if s.cfg.Files == nil {
		return errNoTLS
	}
	e, err := s.cfg.Vault.Get(ctx, listKey)
	for swapped := false; err == nil && !swapped; {
		l, known, before := new(List), uint64(0), []byte(nil)
		if e != nil {
			known, before = e.Version, e.Value
			if l, err = decodeList(before); err != nil {
				return err
			}
		}
		if err := change(l); err != nil {
			return err
		}
		if same, err := json.Marshal(l); err != nil || bytes.Equal(same, before) {
			return errors.Join(err, s.adopt(e, time.Time{}))
		}
		l.Revision++
		next, _ := json.Marshal(l) // it has just been encoded
		e, swapped, err = s.cfg.Vault.Swap(ctx, listKey, known, next)
	}
	if err != nil {
		return err
	}
	return s.adopt(e, time.Time{})
}

// getRecent returns the list, or an error if it is too old to accept a token.
func (s *Service) getRecent() (*List, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.read.IsZero() || time.Since(s.read) > StaleTime {
		return nil, errUnread
	}
	return s.list, nil
}

// Admit returns a *transport.Refused unless the holder of a valid certificate may connect.
func (s *Service) Admit(who tcp.Principal) error {
	if who.Token != "" {
		if err := s.refreshFor(who.Token); err != nil {
			return err
		}
	}
	return s.check(who)
}

func (s *Service) check(who tcp.Principal) error {
	if who.Token == "" {
		return s.getList().admit(who, time.Now())
	}
	l, err := s.getRecent()
	if err == nil {
		err = l.admit(who, time.Now())
	}
	if err != nil {
		return err
	}
	return s.checkToken(l.find(who.Token))
}

// checkToken returns an error unless a token of the list may be used. It ends with its authority: a
// thief of a server may have created it, and could put the new fingerprint into its text.
func (s *Service) checkToken(t *Token) error {
	if err := t.check(time.Now()); err != nil || s.cfg.Files.Trusts(t.Authority) {
		return err
	}
	return forbid("the token %s has ended when the CA was rotated; %s", t.Name, askAgain)
}

// Find returns the token with an ID, or nil. The caller must not change it.
func (s *Service) Find(id string) *Token { return s.getList().find(id) }

// Reserve notes that a deployer's token has begun to use a store.
func (s *Service) Reserve(ctx context.Context, id, store string) error {
	return s.update(ctx, func(l *List) error { return l.reserve(id, store) })
}
