package overlap

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/transport"
)

const (
	// contactLife is how long a contact counts. Gossip dials every 10 s, so an overlap that lasts is
	// seen without gaps, and one that has ended is forgotten without a restart.
	// Nodes that fail each other's TLS handshake make no contact, and only log the failure.
	contactLife = 30 * time.Second
	warnPause   = time.Minute // between two log lines about one cluster
	maxClusters = 16
)

// Local is what a node knows about its own cluster.
type Local interface {
	Ring() *ring.Ring // nil if there is none yet
	View() gossip.View
}

// Watcher remembers a node's recent contacts with other clusters. It is safe for concurrent use.
type Watcher struct {
	self  ring.NodeID
	local Local
	log   *slog.Logger

	mu       sync.Mutex
	contacts map[ring.ClusterID]*contact
}

// NewWatcher returns the watcher of the node self.
func NewWatcher(self ring.NodeID, local Local, log *slog.Logger) *Watcher {
	return &Watcher{self: self, local: local, log: log, contacts: map[ring.ClusterID]*contact{}}
}

// RecordGossip implements gossip.Config.Refused.
func (w *Watcher) RecordGossip(nodes []gossip.Member, seeds []string) {
	w.record(nodes[0].Meta.Cluster, func(c *contact) {
		now := time.Now()
		if !isRecent(c.gossiped, now) {
			c.firstGossiped = now
		}
		c.gossiped, c.nodes, c.seeds = now, nodes, seeds
	})
}

// RecordHello takes note of a connection with which another cluster looks for one of its members.
// Clients and gateways do not count: they may have any address by mistake.
func (w *Watcher) RecordHello(h transport.Hello) {
	if h.Node != 0 && h.WantNode != 0 && h.WantNode != w.self {
		w.record(h.Cluster, func(c *contact) {
			now := time.Now()
			if now.Sub(c.dialed) >= dialLife {
				c.firstDialed = now
			}
			c.dialed, c.dialer = now, h.Node
		})
	}
}

func (w *Watcher) record(id ring.ClusterID, update func(*contact)) {
	r := w.local.Ring()
	if id.IsZero() || r != nil && id == r.Cluster() {
		return
	}
	if w.updateContact(id, r, update) {
		w.log.Error("this cluster and another one count on the same address; "+
			"run doctor for the remedy", "cluster", r.Cluster(), "other", id,
			"advice", "a server that has lost its disk needs --join and an empty --data")
	}
}

// updateContact reports whether a log line is due. The caller writes it, so that a slow log does
// not hold the lock.
func (w *Watcher) updateContact(id ring.ClusterID, r *ring.Ring, update func(*contact)) bool {
	view, now := w.local.View(), time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.contacts, func(_ ring.ClusterID, c *contact) bool {
		return !isRecent(c.gossiped, now) && !isRecent(c.dialed, now)
	})
	c := w.contacts[id]
	if c == nil {
		if len(w.contacts) == maxClusters {
			return false
		}
		c = &contact{cluster: id}
		w.contacts[id] = c
	}
	update(c)
	if r == nil { // only FindClaim needs no ring
		return false
	}
	if _, overlaps := c.findOverlap(r, view, now); !overlaps || now.Sub(c.warned) < warnPause {
		return false
	}
	c.warned = now
	return true
}

// List returns the clusters that overlap with this node's, ordered by ID.
func (w *Watcher) List() (all []ops.OtherCluster) {
	r := w.local.Ring()
	if r == nil {
		return nil
	}
	view, now := w.local.View(), time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.contacts {
		if other, overlaps := c.findOverlap(r, view, now); overlaps && c.cluster != r.Cluster() {
			all = append(all, other)
		}
	}
	slices.SortFunc(all, func(a, b ops.OtherCluster) int { return strings.Compare(a.ID, b.ID) })
	return all
}
