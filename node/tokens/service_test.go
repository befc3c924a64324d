package tokens

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// rig is a node whose vault answers with the list that a test gives it.
type rig struct {
	*Service
	list      atomic.Pointer[List] // nil: nobody answers
	records   sync.Map
	cutOff    sync.Map // the principals that were disconnected
	watching  []tcp.Principal
	authority [32]byte // of all tokens
}

func (r *rig) Request(context.Context, string, string, []byte) ([]byte, error) {
	l := r.list.Load()
	if l == nil {
		return nil, transport.Refuse(transport.CodeBusy, "no majority")
	}
	signed := *l
	signed.Tokens = slices.Clone(l.Tokens)
	for i := range signed.Tokens {
		signed.Tokens[i].Authority = r.authority[:]
	}
	b, _ := json.Marshal(signed)
	return msgpack.Marshal(map[string]any{"entry": vault.Entry{Value: b, Version: l.Revision}})
}

func (r *rig) Record(name string) ([]byte, bool, error) {
	v, ok := r.records.Load(name)
	b, _ := v.([]byte)
	return b, ok, nil
}

func (r *rig) PutRecord(name string, b []byte) error {
	r.records.Store(name, b)
	return nil
}

// start starts the node, or starts it again. It runs until stop.
func (r *rig) start(t *testing.T) (stop func()) {
	dir := t.TempDir()
	err := errors.Join(secure.NewAuthority(dir, "shop", 24*time.Hour),
		secure.Issue(dir, dir, secure.Identity{Principal: root}, 24*time.Hour))
	files, err2 := secure.Open(dir, nil)
	s, err3 := NewService(Config{Files: files, Vault: vault.NewClient(r, vault.Cluster), Records: r,
		Logger: slog.New(slog.DiscardHandler),
		Disconnect: func(refuse func(tcp.Principal) bool) {
			for _, who := range r.watching {
				r.cutOff.Store(who, refuse(who))
			}
		}})
	if err := errors.Join(err, err2, err3); err != nil {
		t.Fatal(err)
	}
	r.authority = files.Fingerprint()
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { s.Follow(ctx) })
	r.Service = s
	synctest.Wait()
	return func() { cancel(); wg.Wait() }
}

func (r *rig) wantAdmitted(t *testing.T, when string, want ...bool) {
	t.Helper()
	for i, who := range r.watching {
		cut, _ := r.cutOff.Load(who)
		if err := r.Admit(who); (err == nil) != want[i] || cut != !want[i] {
			t.Errorf("%s: %v is refused with %v, disconnected %v", when, who, err, cut)
		}
	}
}

func TestNodeRefusesTokensThatItCannotCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ann, r := makeToken("ann", tcp.RoleAdmin), new(rig)
		r.watching = []tcp.Principal{ann.Principal(), {Role: "admin", Name: "root"},
			{Role: "admin", Name: "gone"}}
		l := &List{2, []Token{ann}, []Revocation{{Certificate: "admin/gone"}}}
		r.list.Store(l)
		stop := r.start(t)
		r.wantAdmitted(t, "at first", true, true, false)

		r.list.Store(&List{Revision: 1})
		time.Sleep(3 * pollTime)
		r.wantAdmitted(t, "after the answer of a deposed owner", true, true, false)

		r.list.Store(nil)
		time.Sleep(StaleTime - 2*pollTime)
		r.wantAdmitted(t, "without a majority", true, true, false)
		time.Sleep(5 * pollTime)
		r.wantAdmitted(t, "after a minute without one", false, true, false)
		if err := r.Admit(ann.Principal()); !transport.Transient(err) {
			t.Errorf("its holder gives up: %v", err)
		}

		stop()
		r.cutOff.Clear()
		defer r.start(t)()
		time.Sleep(2 * pollTime)
		r.wantAdmitted(t, "after a restart without one", false, true, false)

		r.list.Store(l)
		time.Sleep(3 * pollTime)
		r.wantAdmitted(t, "with a majority", true, true, false)
	})
}

func TestStrangersDoNotUseUpEnrolments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ann, r := makeToken("ann", tcp.RoleAdmin), new(rig)
		r.list.Store(&List{Revision: 1, Tokens: []Token{ann}})
		defer r.start(t)()
		key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		count := func(hash []byte) (answered int) {
			for range 2 * MaxEnrolments {
				_, err := r.Enrol(&secure.Applicant{From: new(net.TCPAddr), ID: ann.ID, Hash: hash,
					PublicKey: key.Public()})
				if transport.CodeOf(err) != transport.CodeBusy {
					answered++
				}
			}
			return answered
		}
		for range 2 {
			if wrong, right := count(nil), count(ann.Hash); wrong != MaxEnrolments ||
				right != wrong {
				t.Errorf("answered %d wrong and %d right ones, want %d", wrong, right,
					MaxEnrolments)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestNewTokenIsNotUnknownWhileTheListIsOutOfReach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ann, r := makeToken("ann", tcp.RoleAdmin), new(rig)
		r.list.Store(&List{Revision: 1})
		defer r.start(t)()
		key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		try := func() []error {
			_, err := r.Enrol(&secure.Applicant{From: new(net.TCPAddr), ID: ann.ID, Hash: ann.Hash,
				PublicKey: key.Public()})
			return []error{err, r.Admit(ann.Principal())}
		}
		for _, err := range try() {
			wantError(t, err, "does not know the token")
		}
		r.list.Store(nil) // another node has added it, and the shard has lost its owner
		for _, err := range try() {
			if !transport.Transient(err) {
				t.Errorf("its holder gives up: %v", err)
			}
		}
		r.list.Store(&List{Revision: 2, Tokens: []Token{ann}})
		if err := errors.Join(try()...); err != nil {
			t.Error(err)
		}
	})
}
