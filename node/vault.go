package node

import (
	"context"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// forVault implements vault.Node.
type forVault struct{ wiredNode }

func (v forVault) AtOwner(ctx context.Context, body []byte) ([]byte, error) {
	return v.admin.Objects().AtVaultOwner(ctx, body)
}

func (v forVault) Stored(s ring.ShardID) (shard.Reader, shard.Token, bool) {
	return v.host.Stored(s)
}

func (v forVault) Deliver(s ring.ShardID, c *host.Call) { v.host.Deliver(s, c) }

func (v forVault) IsHeld(s ring.ShardID) (bool, error) {
	holds, err := v.host.OpenHolds(s)
	if err != nil {
		return false, err
	}
	return holds.Summarize().Since != 0, nil
}
