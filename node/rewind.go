package node

import (
	"context"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/node/internal/rewind"
	"github.com/ringfence/ringfence/node/vault"
)

// newRewinds returns the service that rewinds this node's objects.
func (n *Node) newRewinds() *rewind.Service {
	cfg := rewind.Config{
		Host:    n.host,
		Backup:  n.backup,
		Cluster: n.known.Cluster,
		DiskLow: func() bool { return n.engine.Disk().Low() },
		Logger:  component(n.log, "rewind"),

		ResolveVersion: n.resolveVersion,
		IsDeployed:     n.isDeployed,
		IsWorking:      n.isWorking,
		Classes:        n.listedClasses,
		Jobs:           vault.NewClient(n.vault, vault.Rewinds),
		Shards:         func() int { return n.known.Ring().Shards() },
		AtOwner: func(ctx context.Context, q *rewind.ShardRequest) (rewind.ShardResponse, error) {
			return n.admin.Objects().AtRewindOwner(ctx, q)
		},
	}
	if n.cfg.wired().Machine == nil { // a Machine's data directory is not on the system's disk
		cfg.TempDir = n.cfg.Data
	}
	return rewind.New(cfg)
}

// listedClasses returns the application's classes, or none if Authorize may hide some of them.
func (n *Node) listedClasses(ctx context.Context) []string {
	t, err := n.workers.ReadTable(ctx, false)
	if err != nil || n.cfg.Authorize != nil {
		return nil
	}

	names := slices.Clone(n.workers.ListGoClasses())
	for name, class := range t.Names.Classes {
		if !class.Deleted {
			names = append(names, name)
		}
	}
	return slices.DeleteFunc(names,
		func(name string) bool { return strings.HasPrefix(name, "Ringfence") })
}

func (n *Node) resolveVersion(ctx context.Context, class, version string) (string, error) {
	t, err := n.workers.ReadTable(ctx, true)
	if err != nil {
		return "", err
	}
	return t.ResolveVersion(class, version)
}

func (n *Node) isDeployed(ctx context.Context, class, version string) (bool, error) {
	t, err := n.workers.ReadTable(ctx, true)
	if err != nil {
		return false, err
	}
	return t.IsDeployed(class, version), nil
}

func (n *Node) isWorking(class, version string) bool { return n.workers.IsWorking(class, version) }
