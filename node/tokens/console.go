package tokens

import (
	"errors"

	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// HasTokens reports whether the cluster has any token, valid or not.
func (s *Service) HasTokens() bool { return len(s.getList().Tokens) > 0 }

// FindByText returns the valid token with a text, for a request over HTTP. The caller must not
// change it.
func (s *Service) FindByText(text string) (*Token, error) {
	secret, err := secure.ParseAccessToken(text)
	if err != nil {
		return nil, forbid("%v", err)
	}
	if s.cfg.Files == nil {
		return nil, errUnknown
	}
	t, err := s.verify(secret.ID(), secret.Hash())
	if errors.Is(err, errUnknown) || errors.Is(err, errUnread) {
		t, err = s.authenticate(secret.ID(), secret.Hash())
	}
	if err == nil && t.Role == tcp.RoleNode {
		return nil, errAddsServer(t)
	}
	return t, err
}

// FindValid returns the valid token with an ID. The caller must check that its peer holds it, and
// must not change it.
func (s *Service) FindValid(id string) (*Token, error) {
	l, err := s.getRecent()
	if err != nil {
		return nil, err
	}
	t := l.find(id)
	if t == nil || t.Role == tcp.RoleNode {
		return nil, errUnknown
	}
	if err := s.checkToken(t); err != nil {
		return nil, err
	}
	return t, nil
}
