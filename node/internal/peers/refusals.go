package peers

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

const (
	sendersMax  = 256         // senders that are tracked
	refusedLogs = time.Minute // between two log lines about one sender
)

// Refusals counts, by sender, what other nodes sent and this node did not accept. It is safe for
// concurrent use.
type Refusals struct {
	Logger *slog.Logger
	// Keep stores the record of nodes that sent impossible messages, for offline verification. It
	// may block on the disk. If it is nil, no record is stored.
	Keep func(record []byte) error

	mu      sync.Mutex
	senders map[ring.NodeID]*sender

	keeping sync.Mutex // held while the record is made and stored, so that the newest one stays
	earlier map[ring.NodeID]uint64
	writes  sync.WaitGroup
}

// RecordRefused is the name of the record in the data directory.
const RecordRefused = "refused"

// Wrong counts the impossible messages that one node sent.
type Wrong struct {
	From    ring.NodeID `msgpack:"from"`
	Refused uint64      `msgpack:"refused"`
}

// DecodeWrong decodes the record.
func DecodeWrong(b []byte) (out []Wrong, err error) {
	err = transport.DecodeBody(b, &out)
	return out, err
}

// Resume loads the record of the node's earlier processes. Call it first.
func (r *Refusals) Resume(record []byte) error {
	all, err := DecodeWrong(record)
	r.earlier = make(map[ring.NodeID]uint64, len(all))
	for _, w := range all {
		r.earlier[w.From] = w.Refused
	}
	return err
}

// keep stores the record.
func (r *Refusals) keep() {
	r.keeping.Lock()
	defer r.keeping.Unlock()
	all := maps.Clone(r.earlier)
	if all == nil {
		all = map[ring.NodeID]uint64{}
	}
	for _, s := range r.List() {
		if s.Refused > 0 {
			all[s.From] += s.Refused
		}
	}
	var out []Wrong
	for _, id := range slices.Sorted(maps.Keys(all)) {
		out = append(out, Wrong{id, all[id]})
	}
	b, err := msgpack.Marshal(out)
	if err == nil {
		err = r.Keep(b)
	}
	if err != nil {
		r.Logger.Warn("cannot store the record of refused messages", "error", err)
	}
}

type sender struct {
	Refused
	logged time.Time
}

// Refused counts the rejected messages of one sender.
type Refused struct {
	From    ring.NodeID
	Refused uint64 // impossible messages: a bug, or a fault of the sender's machine
	Dropped uint64 // messages that came faster than they could be handled
}

// Refuse counts an impossible message. It logs it and stores the record at most once per
// refusedLogs for each sender.
func (r *Refusals) Refuse(from ring.NodeID, what string) {
	r.mu.Lock()
	s := r.sender(from)
	s.Refused.Refused++
	log := time.Since(s.logged) > refusedLogs
	if log {
		s.logged = time.Now()
	}
	r.mu.Unlock()
	if log {
		r.Logger.Error("a member sent an invalid message; it is ignored", "from", from,
			"what", what)
		if r.Keep != nil {
			r.writes.Go(r.keep) // the caller must not wait for the disk
		}
	}
}

// Wait returns when the record is stored. Call it after the last Refuse, and before the data
// directory closes: otherwise the record may lack the node that made this one stop.
func (r *Refusals) Wait() { r.writes.Wait() }

// Drop counts a message for which there was no room.
func (r *Refusals) Drop(from ring.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sender(from).Dropped++
}

// sender returns the entry of a node. If there are too many already, the entry is not kept. The
// caller holds the lock.
func (r *Refusals) sender(id ring.NodeID) *sender {
	s := r.senders[id]
	if s == nil {
		s = &sender{Refused: Refused{From: id}}
		if r.senders == nil {
			r.senders = make(map[ring.NodeID]*sender)
		}
		if len(r.senders) < sendersMax {
			r.senders[id] = s
		}
	}
	return s
}

// List returns all senders with refused or dropped messages, sorted by ID.
func (r *Refusals) List() (out []Refused) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.senders {
		out = append(out, s.Refused)
	}
	slices.SortFunc(out, func(a, b Refused) int { return cmp.Compare(a.From, b.From) })
	return out
}
