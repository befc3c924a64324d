package backupcmd

import (
	"context"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/backup"
)

// maxIdlePause is the time between the rounds of a standby whose cluster changes nothing.
//
// Such a standby makes 2.0 million listings and 0.3 million other reads a month, compared with 4.5
// and 1.3 million with --every 2s. The polls between rounds miss the files of a new writer, so its
// first file can take this long to reach the standby.
const maxIdlePause = 12 * time.Second

// idlePace spaces rounds out while no data changes. Polls fill the gaps: see awaitNextFile.
type idlePace struct {
	bytes   []int64
	changed time.Time
}

// observe takes the mark after a round, and returns the least interval until the next round. The
// empty restore point that an idle cluster writes each minute is no change.
func (p *idlePace) observe(mark *backup.Mark, now time.Time) time.Duration {
	if mark.IsZero() || !slices.Equal(mark.Bytes, p.bytes) {
		p.bytes = mark.Bytes
		p.changed = now
	}
	return min(now.Sub(p.changed), maxIdlePause)
}

// awaitNextFile polls the bucket at the interval of --every, until a file follows the mark or the
// next round is due. Without the polls, a standby would get the first write after a quiet time
// late, and lack it if the bucket is lost meanwhile.
func (r *standbyRun) awaitNextFile(ctx context.Context, mark *backup.Mark, due time.Time) {
	ctx, cancel := context.WithDeadline(backup.WithoutRetries(ctx), due)
	defer cancel()

	for time.Now().Before(due) {
		began := time.Now()
		if found, err := backup.HasNext(ctx, r.cfg.Bucket, mark); found || err != nil {
			return // the round reports an outage
		}
		if sleep.For(ctx, r.follow.every-time.Since(began)) != nil {
			return
		}
	}
}

// lateFileTime is how long a missing file counts as late. A replicated bucket gets its files in any
// order.
const lateFileTime = 15 * time.Minute

// lateFile is the wait for a missing file.
type lateFile struct{ since time.Time }

// observe takes the result of a round, and reports whether it has failed for a file that may still
// arrive. The pause grows, because each attempt may download much in vain.
func (l *lateFile) observe(err error, now time.Time) (pause time.Duration, isLate bool) {
	if !backup.IsMissing(err) {
		l.since = time.Time{}
		return 0, false
	}

	if l.since.IsZero() {
		l.since = now
	}
	waited := now.Sub(l.since)
	return min(waited, stuckPause), waited < lateFileTime
}
