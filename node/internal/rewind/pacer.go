package rewind

import (
	"context"
	"time"
)

const (
	// Replicas keep 64 MiB of a shard's log for the backup. So a rewind lets the backup catch up
	// after catchUpBytes. Otherwise a large object would tear a gap into it.
	catchUpBytes = 24 << 20
	// After catchUpTime the rewind takes the bucket for dead and stops waiting. A minute is enough
	// to upload catchUpBytes at 3.4 Mbit/s. With less time, a slow link would cause that gap.
	catchUpTime = time.Minute
)

// pacer keeps the writers of one shard from outrunning the backup. It is safe for concurrent use.
type pacer struct {
	backup Backup
	turn   chan struct{} // semaphore for the fields below, held while waiting
	ahead  int           // bytes since the backup has caught up
	isDead bool          // a dead bucket must not keep objects closed
}

func newPacer(b Backup) *pacer { return &pacer{backup: b, turn: make(chan struct{}, 1)} }

// waitBytes returns when a batch of the size may be written.
func (p *pacer) waitBytes(ctx context.Context, size int) {
	p.turn <- struct{}{}
	defer func() { <-p.turn }()
	if !p.isDead && p.ahead > catchUpBytes {
		ctx, cancel := context.WithTimeout(ctx, catchUpTime)
		defer cancel()
		_, err := p.backup.Now(ctx)
		p.ahead, p.isDead = 0, err != nil
	}
	p.ahead += size
}
