package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/internal/backup"
	"github.com/ringfence/ringfence/node/internal/bootstrap"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/store"
	files "github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/restore"
)

// minBackupEvery keeps the holds of moments a small part of the time.
const minBackupEvery = 50 * time.Millisecond

// checkBackup refuses the settings of the backup that are wrong whatever the files contain.
func (c *Config) checkBackup() error {
	hasBucket := c.Backup != "" || c.wired().Machine != nil && c.wired().Machine.Bucket != nil
	switch {
	case c.BackupEvery != 0 && c.BackupEvery < minBackupEvery:
		return fmt.Errorf("--backup-every %v: want at least %v", c.BackupEvery, minBackupEvery)
	case len(c.BackupKeyFiles) > 0 && !c.wantsPlainBackup() && !hasBucket:
		return errors.New("--backup-key-file needs --backup")
	}
	return c.checkSuccessors()
}

func (c *Config) wantsPlainBackup() bool { return slices.Contains(c.BackupKeyFiles, files.None) }

// backup returns the settings of the backup. It does not ask the bucket: a node must start while
// that is down.
func (c *Config) backup() (b backup.Config, err error) {
	b.Every = cmp.Or(c.BackupEvery, wiring.DefaultBackupEvery)
	b.Keep = max(cmp.Or(c.BackupKeep, wiring.DefaultBackupKeep), 0)
	b.Plain = c.wantsPlainBackup()
	switch {
	case c.Backup == files.None:
		b.Off = true
		return b, nil
	case c.wired().Machine != nil && c.wired().Machine.Bucket != nil:
		b.Bucket = c.wired().Machine.Bucket
	case c.Backup != "":
		if b.Bucket, err = bucket.Open(c.Backup); err != nil {
			return b, fmt.Errorf("--backup: %w", err)
		}
		if err := files.RequireKey(b.Bucket, c.BackupKeyFiles); err != nil {
			return b, err
		}
	}

	keys, err := files.ReadKeys(c.BackupKeyFiles...)
	if err != nil {
		return b, fmt.Errorf("--backup-key-file: %w", err)
	}
	b.Bucket = files.WithKeys(b.Bucket, keys)
	return b, nil
}

// runBackup does this node's part in the backup until ctx ends.
func (n *Node) runBackup(ctx context.Context, d *replica.Driver) {
	id := n.engine.Identity()
	origin, err := readOrigin(n.engine, n.bootstrap)
	if err != nil {
		n.log.Warn("cannot read how the cluster began", "error", err)
	}
	encrypted, err := restore.WasEncrypted(n.engine)
	if err != nil {
		n.log.Warn("cannot read whether the backup was encrypted; assuming so", "error", err)
		encrypted = true
	}

	n.backup.Run(ctx, backup.Cluster{Origin: origin, Groups: d, Peers: n.inbound.peers.Load(),
		WasEncrypted:  encrypted,
		NoteEncrypted: func(is bool) error { return restore.NoteEncrypted(n.engine, is) },
		Settings: files.Settings{Cluster: id.Cluster, Shards: id.Shards, Replicas: id.Replicas,
			Timing: id.Timing}})
}

// readOrigin returns how the cluster began, if this node is one of its founders.
func readOrigin(e *store.Engine, b *bootstrap.Bootstrap) (files.Origin, error) {
	if restored, err := bootstrap.WasRestored(e); err != nil {
		return files.Origin{}, err
	} else if restored {
		return restore.ReadOrigin(e)
	}
	first, err := b.FirstRing()
	if first == nil {
		return files.Origin{}, err
	}
	_, founder := first.Member(e.Identity().Node)
	return files.Origin{Empty: founder}, nil
}
