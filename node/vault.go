package node

import (
	"context"
	"net"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport/tcp"
)

// newTokens returns the service that keeps the list of tokens.
func (n *Node) newTokens() (*tokens.Service, error) {
	c := tokens.Config{
		Files:        n.security.files,
		Vault:        vault.NewClient(n.vault, vault.Cluster),
		Records:      n.engine,
		CheckMembers: func() error { return n.known.checkFormat(ring.Format040) },
		Settings:     n.cfg.JoinSettings,
		Disconnect:   func(refuse func(tcp.Principal) bool) { n.server.Load().Disconnect(refuse) },
		Logger:       component(n.log, "security"),
	}
	if _, port, _ := net.SplitHostPort(n.self.Addr); n.cfg.ConsoleHost != "" {
		c.Addr = net.JoinHostPort(n.cfg.ConsoleHost, port)
	}
	return tokens.NewService(c)
}

// forVault implements vault.Node.
type forVault struct{ *Node }

func (v forVault) CheckFormat(f ring.Format) error { return v.known.checkFormat(f) }

func (v forVault) AtOwner(ctx context.Context, body []byte) ([]byte, error) {
	return v.admin.AtVaultOwner(ctx, body)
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
