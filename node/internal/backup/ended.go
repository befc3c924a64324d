package backup

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/shard"
)

// Ended describes the backup that the cluster has had, if this node has no --backup at all.
// Otherwise it returns nil.
func (b *Service) Ended() *ops.EndedBackup {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cfg.Bucket != nil || b.cfg.Off || b.ended == "" {
		return nil
	}
	return &ops.EndedBackup{URL: b.ended, AgeSeconds: time.Since(b.taken).Seconds()}
}

// startReminder is startWriter for a node without a backup.
func (b *Service) startReminder(ctx context.Context, c *Cluster, l shard.Lease) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	w := newWriter(b, c, l)
	w.wg.Go(func() { w.remind(ctx) })
	return func() {
		cancel()
		w.wg.Wait()
	}
}

// remind keeps telling the members what the system shard remembers of the backup. Otherwise a lost
// flag would end the backup together with its metrics, and nobody would notice.
func (w *writer) remind(ctx context.Context) {
	for {
		isEmpty, err := w.remindOnce(ctx)
		if isEmpty && err == nil || sleep.For(ctx, retryEvery) != nil {
			return
		}
	}
}

// remindOnce reports whether there is nothing to tell: no writer runs during this tenure.
func (w *writer) remindOnce(ctx context.Context) (isEmpty bool, _ error) {
	if err := w.recallEncryption(ctx); err != nil {
		return false, err
	}

	// A member that still has a backup takes this back when it becomes the writer.
	isOff := w.service.cfg.Off
	for _, f := range w.heard.Range {
		isOff = isOff || f.(facts).Off
	}
	var url string
	err := w.remember(ctx, func(m *memory) {
		isEmpty = len(m.Used) == 0 && m.Encrypted == nil
		m.Off = m.Off || isOff && !isEmpty
		url = m.findEnded()
	})
	if err != nil || isEmpty {
		return isEmpty, err
	}

	if url != "" && w.lastURL == "" && !w.service.cfg.Off {
		w.log.Warn("the cluster has had a backup, but this node has no --backup; restart it with "+
			"that flag, or with --backup none", "url", url, "effect", "nothing is backed up")
	}
	w.lastURL = url
	w.tell(ctx)
	return false, nil
}
