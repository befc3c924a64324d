package mail

import (
	"crypto/sha256"
	"strings"
	"sync"
	"time"
)

const (
	// maxRepeats is how many bounces of one recipient a Worker's handler gets in an hour.
	maxRepeats = 1000
	// maxCounted bounds the memory of repeats.
	maxCounted = 1 << 16
)

// repeats counts the bounces of each recipient. Its zero value is ready for use.
//
// It ends the loops whose chain is lost, as in a WebSocket message or a request to a public URL.
// What such a loop sends looks like healthy mail, so the limit is on bounces instead: the handler
// has long learned that the recipient fails. Automatic replies have no limit, because each may be
// an invoice.
type repeats struct {
	mu     sync.Mutex
	since  time.Time
	counts map[[sha256.Size]byte]int
}

// add counts a bounce, and reports whether it exceeds maxRepeats. Bounces that name no recipient
// never do, because they may be those of a newsletter.
func (r *repeats) add(worker, recipient string, now time.Time) bool {
	if recipient == "" {
		return false
	}
	key := sha256.Sum256([]byte(worker + "\n" + strings.ToLower(recipient)))

	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.since) >= time.Hour || len(r.counts) >= maxCounted {
		r.since = now
		r.counts = make(map[[sha256.Size]byte]int)
	}
	r.counts[key]++
	return r.counts[key] > maxRepeats
}
