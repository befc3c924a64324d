package deploy

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/internal/purge"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// This file connects package purge to the engine, the node and the command.

// PurgeCache empties a Worker's Cache API on all nodes and gateways. It returns the IDs of the
// nodes that have not confirmed that yet.
func PurgeCache(ctx context.Context, s Sender, worker string) (unconfirmed []string, _ error) {
	r, err := (&asker{sender: s}).ask(ctx, requestPurge, &request{Worker: worker})
	if err != nil {
		return nil, fmt.Errorf("cannot purge the cache of %.100s: %w", worker, err)
	}
	return r.Unheard, nil
}

// SpreadCacheDeletion tells all other processes of a deletion in this one. It does not wait.
func (f *Follower) SpreadCacheDeletion(worker, key string) { f.deletions.Spread(worker, key) }

func (s *Service) checkDeletions() error {
	if s.follower == nil {
		return transport.Refuse(transport.CodeOther, "node %v %s", s.node.ID(), lacksWorkers)
	}
	return nil
}

func (s *Service) answerDeletions(body []byte) ([]byte, error) {
	if err := s.checkDeletions(); err != nil {
		return nil, err
	}
	return s.follower.deletions.Answer(purgeNode{s}, body)
}

func (s *Service) answerPurge(ctx context.Context, q *request, r *response) ([]byte, error) {
	if err := q.Scope.CheckWorker(q.Worker); err != nil {
		return nil, convertScopeError(err)
	}
	if err := s.checkDeletions(); err != nil {
		return nil, err
	}

	t, err := s.ReadTable(ctx, false)
	if err == nil && t.Workers[q.Worker] == nil { // only then must the table have an owner
		t, err = s.ReadTable(ctx, true)
	}
	if err != nil {
		return nil, err
	}
	if t.Workers[q.Worker] == nil {
		return nil, transport.Refuse(transport.CodeOther, "it is not deployed; check its name")
	}

	own, cancel := detached(ctx)
	defer cancel()
	r.Unheard = s.follower.deletions.Purge(own, purgeNode{s}, q.Worker)
	if s.guard != nil {
		s.guard.NoteChange(ctx, "cache-purge", q.Worker)
	}
	return actor.Marshal(r)
}

// engineCaches implements purge.Caches, also for an engine that has none.
type engineCaches struct{ f *Follower }

func (e engineCaches) HasCaches() bool {
	c, ok := e.f.engine.(purge.Caches)
	return ok && c.HasCaches()
}

func (e engineCaches) DeleteCached(worker, key string, until time.Time) {
	if c, ok := e.f.engine.(purge.Caches); ok {
		c.DeleteCached(worker, key, until)
	}
}

// purgeNode implements purge.Node.
type purgeNode struct{ s *Service }

func (n purgeNode) ID() string { return n.s.node.ID().String() }

func (n purgeNode) Peers() (ids []string) {
	r := n.s.node.Ring()
	if r == nil {
		return nil
	}
	for _, m := range r.Members() {
		if m.ID != n.s.node.ID() {
			ids = append(ids, m.ID.String())
		}
	}
	return ids
}

func (n purgeNode) Request(ctx context.Context, to, name string, body []byte) ([]byte, error) {
	id, err := ring.ParseNodeID(to)
	if err != nil {
		return nil, err
	}
	return n.s.node.Ask(ctx, id, name, body)
}
