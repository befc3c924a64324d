package changes

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/node/access"
)

// One command may send millions of requests, or repeat one while it waits. So within a period, each
// change is logged once, and at most MaxLines for each sender and action.
const (
	Period   = 10 * time.Second
	MaxLines = 20
)

// Log is safe for concurrent use. A nil Log logs nothing.
type Log struct {
	log *slog.Logger

	mu       sync.Mutex
	began    time.Time
	subjects map[series][]string // of this period
}

type series struct{ by, action string }

// New returns a Log that writes to log, at the level info.
func New(log *slog.Logger) *Log { return &Log{log: log} }

// Note logs a request of ctx's sender, unless that is another member or this process.
func (l *Log) Note(ctx context.Context, action, subject string) {
	p := access.FindPeer(ctx)
	if l == nil || p.Addr == "" || p.IsMember || !l.log.Enabled(ctx, slog.LevelInfo) {
		return
	}
	by := cmp.Or(p.Role, "anonymous")
	if p.Name != "" {
		by += "/" + p.Name
	}
	n := l.count(series{by, action}, subject)
	if n == 0 {
		return
	}
	attrs := []any{"action", action, "by", by, "from", p.Addr}
	if p.Token != "" {
		attrs = append(attrs, "token_id", p.Token)
	}
	if n > MaxLines {
		l.log.Info("an operator asks for further changes, which are not logged one by one",
			attrs...)
		return
	}
	if subject != "" {
		attrs = append(attrs, "subject", subject)
	}
	l.log.Info("an operator asks for a change", attrs...)
}

// count returns the number of a change within its series, or 0 if it is not to be logged.
func (l *Log) count(s series, subject string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.subjects == nil || time.Since(l.began) >= Period {
		l.began, l.subjects = time.Now(), map[series][]string{}
	}
	if seen := l.subjects[s]; len(seen) > MaxLines || slices.Contains(seen, subject) {
		return 0
	}
	l.subjects[s] = append(l.subjects[s], subject)
	return len(l.subjects[s])
}
