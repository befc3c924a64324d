package objects

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
)

// Vault stores the cluster's own secrets. *vault.Service describes the methods.
type Vault interface {
	Target(body []byte) (actor.ID, error)
	Here(ctx context.Context, s ring.ShardID, id actor.ID, body []byte) ([]byte, error)
}

// AtVaultOwner has the owner of the object that Vault.Target finds in body run Vault.Here.
func (s *Service) AtVaultOwner(ctx context.Context, body []byte) ([]byte, error) {
	return s.answer(ctx, s.operations["vault.owner"], body)
}

// ofVault asks no Authorize: an application that refuses what it does not know would lock out the
// holders of tokens.
func (s *Service) ofVault(body []byte) (t target, err error) {
	if s.cfg.Vault == nil {
		return t, errors.New("this node has no vault")
	}
	t.object, err = s.cfg.Vault.Target(body)
	return t, err
}

func (s *Service) vault(ctx context.Context, at place, body []byte) ([]byte, error) {
	return convertOwnerError(s.cfg.Vault.Here(ctx, at.shard, at.object, body))
}
