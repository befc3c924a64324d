package tail

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/redact"
)

// MaxReader is the length of a reader's name in bytes.
const MaxReader = 64

// Bounds of what a node keeps for readers.
const (
	keptRecords = 1000    // errors and slow events that are kept
	readers     = 64      // at once
	readerRoom  = 8192    // records that wait for one reader
	readerBytes = 8 << 20 // size of the records that wait for one reader
	pageRecords = 1000    // in one answer
	pageBytes   = 1 << 20
	// replay is how many records a reader can ask for again after it has moved past them.
	replay     = 1000
	readerTime = 10 * time.Second // a reader that asks nothing for this long is removed
)

// Hub collects the records of a node. The zero value is ready. All methods are safe for concurrent
// use.
type Hub struct {
	Node, Build string // set in each record; do not change them after the first one
	// Secrets are hidden in all fields of all records. Set it before the first one; it may be nil.
	Secrets *redact.Secrets

	on atomic.Int32 // number of readers

	// mu is taken last, and held only for a moment, so that no event waits for a reader.
	mu      sync.Mutex
	kept    [keptRecords]keptRecord
	next    int // next place to use in kept
	readers []*reader
}

// reader holds the records that wait for one reader.
type reader struct {
	name    string
	filter  Filter
	records []*Record
	first   uint64 // number of records[0]
	has     uint64 // number of the last record that the reader has confirmed
	size    int
	lost    uint64
	full    bool          // a record did not fit, and the reader has confirmed none since
	news    chan struct{} // has room for one
	gone    *time.Timer
}

// Kept returns the errors and slow events since a time, oldest first, as far as they are kept.
func (h *Hub) Kept(since time.Time) (out []*Record) {
	h.cleanKept()
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range h.kept {
		if r := h.kept[(h.next+i)%keptRecords].Record; r != nil && !r.At.Before(since) {
			out = append(out, r)
		}
	}
	return out
}

// On reports whether there are readers.
func (h *Hub) On() bool { return h.on.Load() > 0 }

// Interest says what the readers need to know about an event.
type Interest uint8

const (
	Unwatched Interest = iota // no filter selects the event
	Counted                   // its readers have no room: call Hub.Skip when the event ends
	Recorded                  // a reader may take its record: call Hub.Add when the event ends
)

// Interest tells whether an event that arrives now needs a record. A record costs about a tenth of
// a durable call. Without this check, one stalled reader, or one that watches a single object,
// would make every event of the node pay that.
func (h *Hub) Interest(class, key, method string) Interest {
	// Readers may also ask for the names that records show.
	shownKey, shownMethod := h.Secrets.Text(class, key), h.Secrets.Text(class, method)
	h.mu.Lock()
	defer h.mu.Unlock()
	interest := Unwatched
	for _, r := range h.readers {
		switch {
		case !r.filter.selects(class, key, method) &&
			!r.filter.selects(class, shownKey, shownMethod):
		// These two filters need the record even to count their losses.
		case r.full && r.filter.Search == "" && r.filter.Trace == "":
			interest = Counted
		default:
			return Recorded
		}
	}
	return interest
}

// Skip counts an event that succeeded without a record as lost, for each reader that selects it.
func (h *Hub) Skip(class, key, method string) {
	event := Record{Class: class, Key: key, Method: method, Outcome: OK}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.readers {
		if r.filter.Match(&event) {
			r.lost++
		}
	}
}

// Add adds a record, which must not change afterwards. It never waits: a slow reader loses records
// for which it has no room. keep says that the record is of an error or a slow event.
func (h *Hub) Add(r *Record, keep bool) {
	r.Node, r.Build = h.Node, h.Build
	clean := h.cleanRecord(r)
	r = clean.Record
	h.mu.Lock()
	defer h.mu.Unlock()
	if keep {
		h.kept[h.next] = clean
		h.next = (h.next + 1) % keptRecords
	}
	size := 0
	for _, to := range h.readers {
		if !h.matchClean(to.filter, r) {
			continue
		}
		if size == 0 {
			size = r.size()
		}
		for len(to.records) > 0 && to.first <= to.has && !to.fits(size) {
			to.drop()
		}
		if !to.fits(size) {
			to.lost++
			to.full = true
			continue
		}
		to.records = append(to.records, r)
		to.size += size
		select {
		case to.news <- struct{}{}:
		default:
		}
	}
}

func (r *reader) fits(size int) bool {
	return len(r.records) < readerRoom && r.size+size <= readerBytes
}

// drop removes the oldest record.
func (r *reader) drop() {
	r.size -= r.records[0].size()
	r.records[0] = nil
	r.records, r.first = r.records[1:], r.first+1
}

// after returns the records after a number, and the number before the first of them.
func (r *reader) after(n uint64) ([]*Record, uint64) {
	n = max(n, r.first-1)
	return r.records[min(n-(r.first-1), uint64(len(r.records))):], n
}

// Question is what a reader sends again and again. The first one begins the tail.
type Question struct {
	Reader string `json:"reader"` // the reader's name, chosen at random
	After  uint64 `json:"after"`  // number of the last record that it has
	Filter Filter `json:"filter"`
	// Node is the node that is meant, if it is set. Another one at the same address refuses,
	// because each node numbers its own records.
	Node string `json:"node,omitempty"`
	// In the first question: also send errors and slow events that were kept, this far back.
	Since time.Duration `json:"since,omitempty"`
	Wait  time.Duration `json:"wait,omitempty"` // how long to wait for new records
}

// Answer has the records that follow those the reader has.
type Answer struct {
	Records []*Record `json:"records"`
	Last    uint64    `json:"last"` // number of the last one
	// Lost counts the records for which there was no room since the tail began.
	Lost uint64 `json:"lost,omitempty"`
	// Skipped counts the records between After and the first one here. The reader had moved past
	// them, so they are kept no more.
	Skipped uint64 `json:"skipped,omitempty"`
	New     bool   `json:"new,omitempty"` // the tail began with this question
}

// Read answers a question.
func (h *Hub) Read(ctx context.Context, q *Question) (*Answer, error) {
	if q.Node != "" && q.Node != h.Node {
		return nil, fmt.Errorf("this is node %s, not %.16s", h.Node, q.Node)
	}
	if q.Since > 0 {
		h.cleanKept()
	}
	r, isNew, err := h.reader(q)
	if err != nil {
		return nil, err
	}
	if !h.hasNews(r, q.After) && q.Wait > 0 {
		t := time.NewTimer(q.Wait)
		defer t.Stop()
		select {
		case <-r.news:
		case <-t.C:
		case <-ctx.Done():
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	waiting, last := r.after(q.After)
	a := &Answer{Records: []*Record{}, Last: last, Lost: r.lost, Skipped: last - q.After,
		New: isNew}
	for size := 0; len(a.Records) < min(len(waiting), pageRecords) && size < pageBytes; {
		next := waiting[len(a.Records)]
		size += next.size()
		a.Records = append(a.Records, next)
		a.Last++
	}
	return a, nil
}

func (h *Hub) hasNews(r *reader, after uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	waiting, _ := r.after(after)
	return len(waiting) > 0
}

// reader finds or makes a reader. It keeps the last records that the reader has asked beyond: the
// answer with them may be lost, or a browser may not have read all of it.
func (h *Hub) reader(q *Question) (r *reader, isNew bool, err error) {
	if q.Reader == "" || len(q.Reader) > MaxReader {
		return nil, false, fmt.Errorf("invalid tail request: want a reader name of 1 to %d bytes",
			MaxReader)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.readers {
		if r.name != q.Reader {
			continue
		}
		r.gone.Reset(readerTime)
		r.full = r.full && q.After <= r.has
		for r.has = q.After; len(r.records) > 0 && r.first+replay <= r.has; {
			r.drop()
		}
		return r, false, nil
	}
	if len(h.readers) == readers {
		return nil, false, fmt.Errorf("too many tails: this node allows %d",
			readers)
	}
	r = &reader{name: q.Reader, filter: q.Filter, first: q.After + 1, news: make(chan struct{}, 1)}
	for i := range h.kept {
		old := h.kept[(h.next+i)%keptRecords].Record
		if old != nil && q.Since > 0 && time.Since(old.At) <= q.Since &&
			h.matchClean(r.filter, old) {
			r.records, r.size = append(r.records, old), r.size+old.size()
		}
	}
	r.gone = time.AfterFunc(readerTime, func() { h.remove(r) })
	h.readers = append(h.readers, r)
	h.on.Store(int32(len(h.readers)))
	return r, true, nil
}

func (h *Hub) remove(idle *reader) {
	h.mu.Lock()
	defer h.mu.Unlock()
	idle.gone.Stop()
	h.readers = slices.DeleteFunc(h.readers, func(r *reader) bool { return r == idle })
	h.on.Store(int32(len(h.readers)))
}

// Close removes all readers.
func (h *Hub) Close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.readers {
		r.gone.Stop()
	}
	h.readers = nil
	h.on.Store(0)
}
