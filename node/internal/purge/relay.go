package purge

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

// Caches are those of a process. *js.Runtime describes the methods.
type Caches interface {
	HasCaches() bool
	DeleteCached(worker, key string, until time.Time)
}

// Node is the node of a Relay.
type Node interface {
	ops.Sender
	ID() string
	// Peers returns the IDs of the other members, or none until all know Request.
	Peers() []string
}

// Relay sends and receives the deletions of one process. It is safe for concurrent use.
type Relay struct {
	id     string // random, because a restart empties the journals
	caches Caches

	mu       sync.Mutex
	outgoing journal       // of this process, and of the gateways that poll it
	heard    journal       // those, and what other nodes have pushed
	grown    chan struct{} // closed and replaced when outgoing grows
}

// NewRelay returns a Relay, which sends nothing until it runs.
func NewRelay(c Caches) *Relay {
	return &Relay{id: rand.Text(), caches: c, grown: make(chan struct{})}
}

// Spread queues a deletion that this process has made. It does not wait.
func (r *Relay) Spread(worker, key string) {
	r.record([]deletion{{Worker: worker, Key: key, Origin: r.id}}, true)
}

// Purge empties a Worker's cache everywhere. It returns the members that have not confirmed that
// within firstTimeout. They get it later, like any deletion.
func (r *Relay) Purge(ctx context.Context, n Node, worker string) (unconfirmed []string) {
	r.caches.DeleteCached(worker, "", time.Now())
	r.Spread(worker, "")

	m := message{Deletions: []deletion{{Worker: worker, Origin: r.id}}}
	peers := n.Peers()
	var sending sync.WaitGroup
	for i, peer := range peers {
		sending.Go(func() {
			if _, err := send(ctx, n, peer, m, firstTimeout); err == nil {
				peers[i] = ""
			}
		})
	}
	sending.Wait()
	return slices.DeleteFunc(peers, func(peer string) bool { return peer == "" })
}

// Answer answers Request on a node.
func (r *Relay) Answer(n Node, body []byte) ([]byte, error) {
	q, err := decode(body)
	if err != nil {
		return nil, transport.Refuse(transport.CodeOther, "cannot read the deletions: %v", err)
	}
	r.apply(q.Deletions)
	r.record(q.Deletions, q.Gateway)

	var m message
	if q.Gateway {
		m.Members = append(n.Peers(), n.ID())
	}
	if q.Cursor != nil {
		m.Deletions, m.Cursor = r.heardAfter(*q.Cursor)
	}
	return actor.Marshal(&m)
}

// apply skips the process's own deletions. Their echo would remove a put that followed at once.
func (r *Relay) apply(all []deletion) {
	now := time.Now()
	for _, d := range all {
		if d.Origin != r.id {
			r.caches.DeleteCached(d.Worker, d.Key, d.timeAt(now))
		}
	}
}

func (r *Relay) record(all []deletion, isOutgoing bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	now := time.Now()
	for _, d := range all {
		r.heard.add(d, now)
		if isOutgoing {
			r.outgoing.add(d, now)
		}
	}
	if isOutgoing && len(all) > 0 {
		close(r.grown)
		r.grown = make(chan struct{})
	}
}

func (r *Relay) heardAfter(c cursor) ([]deletion, *cursor) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if c.Relay != r.id {
		c.After = 0
	}
	all, next := r.heard.batch(c.After, time.Now())
	return all, &cursor{r.id, next}
}

func (r *Relay) outgoingAfter(sent uint64) (all []deletion, next uint64, grown <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all, next = r.outgoing.batch(sent, time.Now())
	return all, next, r.grown
}
