package tokens

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// The requests, with JSON in and out. Each may be repeated.
const (
	requestCreate = "token.create" // createRequest → createResponse
	requestList   = "token.list"   // → List
	requestRevoke = "token.revoke" // revokeRequest → Revoked
)

type createRequest struct {
	Spec
	ID   string `json:"id"`
	Hash []byte `json:"hash"`
}

type createResponse struct {
	Token       Token  `json:"token"`
	Addr        string `json:"addr"`
	Fingerprint []byte `json:"fingerprint"`
}

type revokeRequest struct {
	Name string `json:"name"`
}

// Requests returns the handlers of the requests, by name.
func (s *Service) Requests() map[string]func(context.Context, []byte) ([]byte, error) {
	return map[string]func(context.Context, []byte) ([]byte, error){
		requestCreate: inJSON(s.create),
		requestList:   inJSON(s.readList),
		requestRevoke: inJSON(s.revoke),
	}
}

func inJSON[Q, A any](f func(context.Context, *Q) (A, error)) func(context.Context,
	[]byte) ([]byte, error) {
	return func(ctx context.Context, body []byte) ([]byte, error) {
		q := new(Q)
		if err := json.Unmarshal(body, q); err != nil {
			return nil, fmt.Errorf("cannot read the request: %w", err)
		}
		answer, err := f(ctx, q)
		if errors.Is(err, context.DeadlineExceeded) {
			err = transport.Refuse(transport.CodeBusy, "no node answers for the list of tokens")
		}
		if err != nil {
			return nil, err
		}
		return json.Marshal(answer)
	}
}

func (s *Service) create(ctx context.Context, q *createRequest) (*createResponse, error) {
	if q.Life < 0 || q.Role == tcp.RoleNode && (q.Life == 0 || q.Life > NodeTime) {
		return nil, errors.New("a token with the role node lasts at most an hour")
	}
	if s.cfg.Files == nil {
		return nil, errNoTLS
	}
	if err := s.cfg.Files.CheckSigning(); err != nil {
		return nil, err
	}

	by := access.FindPeer(ctx).Principal
	if by.Role == "" { // this process asks
		by = s.cfg.Files.Identity().Principal
	}
	fingerprint := s.cfg.Files.Fingerprint()
	t := Token{ID: q.ID, Name: q.Name, Role: q.Role, Workers: q.Workers, Hash: q.Hash,
		SessionKey: []byte(rand.Text()), Authority: fingerprint[:], ShowIDs: q.ShowIDs}
	if q.Life > 0 {
		t.Expires = readClock().Add(q.Life)
	}
	var r createResponse
	err := s.update(ctx, func(l *List) error {
		err := l.add(t, by, readClock())
		if err == nil {
			r.Token = *l.Redact().find(t.ID)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	s.cfg.NoteChange(ctx, "token create", describe(t.Principal()))
	r.Addr, r.Fingerprint, r.Token.API = s.cfg.Addr, fingerprint[:], s.api
	return &r, nil
}

func readClock() time.Time { return time.Now().UTC().Truncate(time.Millisecond) }

func (s *Service) readList(ctx context.Context, _ *struct{}) (*List, error) {
	e, err := s.cfg.Vault.Get(ctx, listKey)
	if err == nil {
		err = s.adopt(e, time.Time{})
	}

	l := s.getList()
	shown := l.Redact()
	for i, t := range l.Tokens {
		shown.Tokens[i].Untrusted = s.cfg.Files != nil && !s.cfg.Files.Trusts(t.Authority)
	}
	return shown, err
}

func (s *Service) revoke(ctx context.Context, q *revokeRequest) (r *Revoked, _ error) {
	err := s.update(ctx, func(l *List) (err error) {
		r, err = l.revoke(q.Name, readClock())
		return err
	})
	if err == nil {
		s.cfg.NoteChange(ctx, "token revoke", q.Name)
	}
	return r, err
}
