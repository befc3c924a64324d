package tail

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

// This file reads, loads and saves the history of a Hub.

// ErrorGroup describes similar errors.
type ErrorGroup struct {
	ID      string    `json:"id"` // equal on all nodes
	Worker  string    `json:"worker"`
	Message string    `json:"message"`
	Stack   string    `json:"stack"`
	Count   uint64    `json:"count"` // in the time asked for, by whole hours
	First   time.Time `json:"first"`
	Last    time.Time `json:"last"`
	Latest  *Record   `json:"latest"`
}

// snapshot returns copies of the groups, so that events need not wait while they are searched.
func (h *Hub) snapshot() []group {
	h.cleanKept()
	h.mu.Lock()
	defer h.mu.Unlock()
	all := make([]group, 0, len(h.errors.groups))
	for _, g := range h.errors.groups {
		all = append(all, group{id: g.id, first: g.first, hours: slices.Clone(g.hours),
			samples: slices.Clone(g.samples)})
	}
	return all
}

// ListErrors returns the groups in which the filter selects an error since a time, in any order.
func (h *Hub) ListErrors(f Filter, since time.Time) (found []ErrorGroup) {
	for _, g := range h.snapshot() {
		for _, s := range slices.Backward(g.samples) {
			if !s.At.Before(since) && h.matchClean(f, s.Record) {
				message, stack := s.describeError()
				found = append(found, ErrorGroup{fmt.Sprintf("%016x", g.id), s.Worker, message,
					stack, g.countSince(since), g.first, g.latest().At, s.Record})
				break
			}
		}
	}
	return found
}

// listPast returns the errors and slow events since a time, oldest first, and how many more errors
// of their groups were only counted. next is the number of the first record that it leaves out.
func (h *Hub) listPast(f Filter, since time.Time, next uint64) (past []*Record, omitted uint64) {
	groups, seen := h.snapshot(), map[uint64]bool{}
	selects := func(r keptRecord) bool {
		return r.Record != nil && r.number < next && !r.At.Before(since) &&
			h.matchClean(f, r.Record)
	}
	h.mu.Lock()
	recent := slices.Concat(h.kept[h.next:], h.kept[:h.next])
	h.mu.Unlock()
	shown := map[uint64]uint64{} // by group
	for _, r := range recent {
		if selects(r) {
			past, seen[r.number] = append(past, r.Record), true
			if r.isError(true) {
				shown[takeFingerprint(r.Record).group]++
			}
		}
	}
	for _, g := range groups {
		n, all := shown[g.id], true
		for _, s := range g.samples {
			if selects(s.keptRecord) && !seen[s.number] {
				past, n = append(past, s.Record), n+1
			}
			all = all && (seen[s.number] || selects(s.keptRecord))
		}
		// Otherwise the count may include errors that were not asked for.
		if all && !g.first.Before(since) {
			omitted += max(g.countSince(since), n) - n
		}
	}
	slices.SortStableFunc(past, func(a, b *Record) int { return a.At.Compare(b.At) })
	return past, omitted
}

// storedHistory is the content of a history's file.
type storedHistory struct {
	Format int           `json:"format"`
	Groups []StoredGroup `json:"groups"`
}

const historyFormat = 1

// LoadErrors adds the errors that SaveErrors has written.
func (h *Hub) LoadErrors(file []byte) error {
	var s storedHistory
	if err := json.Unmarshal(file, &s); err != nil {
		return err
	}
	if s.Format != historyFormat {
		return fmt.Errorf("it has the unknown format %d", s.Format)
	}
	h.mergeErrors(s.Groups, func(*Record) {})
	return nil
}

// mergeErrors adds groups from elsewhere to the history. It calls adopt for each record first.
func (h *Hub) mergeErrors(groups []StoredGroup, adopt func(*Record)) {
	for _, g := range groups {
		clean := map[*Record]keptRecord{}
		for _, r := range g.Records {
			if r != nil {
				adopt(r)
				kept := h.cleanRecord(r)
				kept.Record = kept.shorten()
				clean[r] = kept
			}
		}
		h.mu.Lock()
		h.errors.merge(g, func(r *Record) keptRecord { return h.number(clean[r]) })
		h.mu.Unlock()
	}
}

// The pace of SaveErrors.
const (
	savePause   = time.Second // the least between two writes
	saveRate    = 128 << 10   // bytes a second, on average
	expireEvery = time.Hour
)

// SaveErrors passes the whole history to write when it has changed, until ctx ends, and once more
// then. An error after a quiet time is written at once. The pause that follows grows with the
// size, so that a flood takes little of the disk. write reports whether it has succeeded.
func (h *Hub) SaveErrors(ctx context.Context, write func([]byte) bool) {
	changes := h.watchChanges()
	expiry := time.NewTicker(expireEvery)
	defer expiry.Stop()
	for last := time.Now(); ; {
		select {
		case <-changes:
			sleep.For(ctx, max(savePause, time.Duration(h.save(write))*(time.Second/saveRate)))
		case <-expiry.C:
			// The earlier of two readings counts, or a clock that jumps ahead for a minute would
			// erase the history.
			now := time.Now().Round(0)
			h.expireErrors(slices.MinFunc([]time.Time{last, now}, time.Time.Compare))
			last = now
		case <-ctx.Done():
			h.save(write)
			return
		}
	}
}

// AwaitSave returns when SaveErrors has tried to write the errors so far, or when ctx ends.
func (h *Hub) AwaitSave(ctx context.Context) {
	h.mu.Lock()
	if h.nextSave == nil {
		h.nextSave = make(chan struct{})
	}
	saved := h.nextSave
	h.noteChange()
	h.mu.Unlock()

	select {
	case <-saved:
	case <-ctx.Done():
	}
}

// save writes the history unless its file is up to date, and returns the number of bytes.
func (h *Hub) save(write func([]byte) bool) int {
	h.cleanKept()
	s := storedHistory{Format: historyFormat, Groups: []StoredGroup{}}
	h.mu.Lock()
	unsaved := h.unsaved
	h.unsaved = false
	if h.nextSave != nil {
		defer close(h.nextSave)
		h.nextSave = nil
	}
	if unsaved {
		for _, g := range h.errors.groups {
			s.Groups = append(s.Groups, g.store())
		}
	}
	h.mu.Unlock()
	if !unsaved {
		return 0
	}
	b, err := json.Marshal(s)
	if err != nil || !write(b) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.noteChange()
	}
	return len(b)
}

func (h *Hub) expireErrors(now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.errors.expire(now.Add(-historyTime)) {
		h.noteChange()
	}
}

func (h *Hub) watchChanges() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.changes = make(chan struct{}, 1)
	if h.unsaved {
		signal(h.changes)
	}
	return h.changes
}

// noteChange makes SaveErrors write the history. Call it with mu held.
func (h *Hub) noteChange() {
	h.unsaved = true
	signal(h.changes)
}

// signal wakes the receiver of a channel that has room for one value. c may be nil.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
