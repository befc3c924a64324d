package tail

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/redact"
)

// This file brings the records of a gateway to a node, since tails read only from nodes.

// Batch is what a gateway sends to a node.
type Batch struct {
	Records []*Record `json:"records,omitempty"` // for the readers
	Lost    uint64    `json:"lost,omitempty"`    // for lack of room in Records
	// Errors are for the history. Most of them are in Records too.
	Errors []StoredGroup `json:"errors,omitempty"`
	// Wait delays the receipt for so long, or until it would say something other than Watched.
	Wait    time.Duration `json:"wait,omitempty"`
	Watched bool          `json:"watched,omitempty"`
}

// Receipt is the response to a Batch.
type Receipt struct {
	Node    string `json:"node"`
	Watched bool   `json:"watched"` // the node has readers
}

// Bounds of a Batch.
const (
	batchBytes = 1 << 20 // of Records; Errors end with the group that exceeds it
	// unwatchedRecords are the errors in Records while no reader is known. They are for one of whom
	// the gateway has not heard yet.
	unwatchedRecords = 16
)

// Outbox holds the records of a gateway until they are sent. It is safe for concurrent use.
type Outbox struct {
	gateway string
	secrets *redact.Secrets
	watched atomic.Bool
	news    chan struct{} // has room for one

	mu     sync.Mutex // nothing is locked under it
	next   Batch
	size   int // of next.Records
	errors history
}

// NewOutbox returns an Outbox whose records have the gateway's name, and none of the secrets.
func NewOutbox(gateway string, secrets *redact.Secrets) *Outbox {
	return &Outbox{gateway: gateway, secrets: secrets, news: make(chan struct{}, 1)}
}

// On reports whether a tail may be reading.
func (o *Outbox) On() bool { return o.watched.Load() }

// SetWatched takes the news of a Receipt.
func (o *Outbox) SetWatched(watched bool) { o.watched.Store(watched) }

// News receives a value when Take may have something to return.
func (o *Outbox) News() <-chan struct{} { return o.news }

// Add is like [Hub.Add].
func (o *Outbox) Add(r *Record, keep bool) {
	failed, watched := r.isError(keep), o.On()
	if !failed && !watched {
		return
	}
	r.Gateway = o.gateway
	r, whole := r.split()
	r = hideSecrets(o.secrets, r).Record
	var short *Record
	var f fingerprint
	if failed {
		short = hideSecrets(o.secrets, whole).shorten()
		f = takeFingerprint(short)
	}
	size := r.size()
	o.mu.Lock()
	defer o.mu.Unlock()
	if failed {
		o.errors.add(keptRecord{Record: short}, f)
	}
	switch {
	case !watched && len(o.next.Records) >= unwatchedRecords:
	case o.size+size > batchBytes:
		o.next.Lost++
	default:
		o.next.Records, o.size = append(o.next.Records, r), o.size+size
	}
	signal(o.news)
}

// Take removes a batch, and returns it. It returns nil if the Outbox is empty.
func (o *Outbox) Take() *Batch {
	o.mu.Lock()
	defer o.mu.Unlock()
	b, size := o.next, 0
	o.next, o.size = Batch{}, 0
	for _, g := range o.errors.groups {
		if size > batchBytes {
			signal(o.news)
			break
		}
		b.Errors, size = append(b.Errors, g.store()), size+g.bytes
		o.errors.remove(g)
	}
	if len(b.Records) == 0 && len(b.Errors) == 0 && b.Lost == 0 {
		return nil
	}
	return &b
}

// PutBack keeps the errors of a batch that may not have arrived. Those of an outage matter most.
func (o *Outbox) PutBack(b *Batch) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, g := range b.Errors {
		o.errors.merge(g, func(r *Record) keptRecord { return keptRecord{Record: r} })
	}
	if o.On() {
		o.next.Lost += b.Lost + uint64(len(b.Records))
	}
	signal(o.news)
}

// Receive adds the records of a gateway.
func (h *Hub) Receive(ctx context.Context, b *Batch) Receipt {
	adopt := func(r *Record) { r.Node = h.Node; r.Build = h.Build }
	h.mergeErrors(b.Errors, adopt)
	if len(b.Errors) > 0 {
		h.mu.Lock()
		h.noteChange()
		h.mu.Unlock()
	}
	for _, r := range b.Records {
		if r != nil && h.On() {
			adopt(r)
			r = h.cleanRecord(r).Record
			h.mu.Lock()
			h.deliver(r)
			h.mu.Unlock()
		}
	}
	h.mu.Lock()
	for _, r := range h.readers {
		r.lost += b.Lost
	}
	if h.switched == nil {
		h.switched = make(chan struct{})
	}
	switched, waits := h.switched, b.Wait > 0 && b.Watched == h.On()
	h.mu.Unlock()
	if waits {
		t := time.NewTimer(b.Wait)
		defer t.Stop()
		select {
		case <-switched:
		case <-t.C:
		case <-ctx.Done():
		}
	}
	return Receipt{h.Node, h.On()}
}
