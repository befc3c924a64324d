package objects

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/transport"
)

// requestHere asks a node to run an operation on its own shard, without forwarding it.
const requestHere = "here"

type hereRequest struct {
	Name  string       `msgpack:"name"`
	Shard ring.ShardID `msgpack:"shard"`
	Copy  bool         `msgpack:"copy"` // if the node does not own the shard, its copy will do
	Body  []byte       `msgpack:"body"`
}

type hereAnswer struct {
	Elsewhere bool   `msgpack:"elsewhere"` // this node does not own the shard
	Body      []byte `msgpack:"body"`
}

func (s *Service) answerHere(ctx context.Context, body []byte) ([]byte, error) {
	var q hereRequest
	if err := transport.DecodeBody(body, &q); err != nil {
		return nil, err
	}
	out, err := s.here(ctx, &q)
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(&out)
}

func (s *Service) here(ctx context.Context, q *hereRequest) (out hereAnswer, err error) {
	if err := request.CheckShard(s.cfg.Ring(), int(q.Shard)); err != nil {
		return out, err
	}
	o := s.operations[q.Name]
	if o == nil || o.run == nil {
		return out, fmt.Errorf("the request %q is not known here: this node runs version %s",
			q.Name, s.cfg.Version)
	}

	out.Body, err = s.run(ctx, o, q)
	if errors.Is(err, errElsewhere) || errors.Is(err, store.ErrClosed) {
		return hereAnswer{Elsewhere: true}, nil
	}
	return out, err
}

// run runs an operation on this node's own data.
func (s *Service) run(ctx context.Context, o *operation, q *hereRequest) ([]byte, error) {
	t, err := o.target(q.Body)
	if err != nil {
		return nil, err
	}
	var at place
	if t.view != "" {
		at, err = s.views.open(t.view, t.object)
	} else {
		at, err = s.place(q.Shard, q.Copy, !o.changes && !o.msgpack)
	}
	if err != nil {
		return nil, err
	}
	defer at.release()
	at.object = t.object
	for _, access := range t.access {
		if err := s.authorize(ctx, access.Action, access.Object); err != nil {
			return nil, err
		}
	}
	return o.run(ctx, at, q.Body)
}

// errElsewhere means that the shard has moved to another node meanwhile.
var errElsewhere = errors.New("this node does not own the shard")

// Timing of the search for a shard's owner.
const (
	ownerPause = 100 * time.Millisecond // between two attempts, while the shard moves
	ownerTime  = time.Second            // before falling back to a copy, if allowed
)

// atOwner runs an operation on the owner of a shard. It tries the hinted owner first. If there is
// no result soon, it tries all replicas; only the owner runs the operation. A read is retried on
// the other replicas while a slow response is pending. A change is retried only when no request is
// pending. If t allows it, a read falls back to a copy after ownerTime; the copy may lack the
// latest acknowledged writes.
func (s *Service) atOwner(ctx context.Context, base hereRequest, t *target) ([]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	o := s.operations[base.Name]
	began, shardID, changes := time.Now(), base.Shard, o.changes && !o.repeatable
	answers := make(chan result)
	asked, heard := map[ring.NodeID]time.Time{}, map[ring.NodeID]error{}
	ask := func(nodes []ring.NodeID) {
		q := base
		q.Copy = t.copy && !changes && (t.unowned || time.Since(began) >= ownerTime)
		ctx := transport.WithAttemptTimeout(ctx, max(t.takes, time.Since(began)))
		for _, id := range nodes {
			if _, answered := heard[id]; answered || !asked[id].IsZero() {
				continue
			}
			asked[id] = time.Now()
			go func() {
				select {
				case answers <- s.askHere(ctx, id, &q):
				case <-ctx.Done():
				}
			}()
		}
	}
	look := time.NewTicker(ownerPause)
	defer look.Stop()
	var last error
	for first := true; ; first = false {
		r := s.cfg.Ring()
		if s.cfg.Peers() == nil || r == nil {
			return nil, request.ErrForming
		}
		nodes := s.ownerFirst(r, shardID)
		if first && !t.unowned {
			ask(nodes[:1])
		} else {
			ask(nodes)
		}
		select {
		case got := <-answers:
			if got.err == nil && !got.Elsewhere {
				return got.Body, nil
			}
			if e, refused := transport.Answer(got.err); refused {
				return nil, e
			}
			if ctx.Err() != nil { // the node is still silent: only the wait for it has ended
				return nil, noOwner(shardID, errors.Join(last, explainSilence(asked)))
			}
			delete(asked, got.node)
			heard[got.node] = got.err
		case <-look.C:
			if len(heard) > 0 && (!changes || len(asked) == 0) {
				last = errors.Join(slices.Collect(maps.Values(heard))...)
				clear(heard)
			}
		case <-ctx.Done():
			return nil, noOwner(shardID, errors.Join(last, explainSilence(asked)))
		}
	}
}

// atView runs an operation on the node that holds a view.
func (s *Service) atView(ctx context.Context, view string, q *hereRequest) ([]byte, error) {
	node, ok := nodeOf(view)
	if !ok {
		return nil, errGone
	}
	if s.cfg.Peers() == nil {
		return nil, request.ErrForming
	}
	got := s.askHere(ctx, node, q)
	if e, refused := transport.Answer(got.err); refused {
		return nil, e
	}
	alive := slices.ContainsFunc(s.cfg.View().Members,
		func(m gossip.Member) bool { return m.ID == node })
	switch {
	case got.err == nil && !got.Elsewhere:
		return got.Body, nil
	case got.err != nil && alive: // it may only be slow, and starting over costs much
		return nil, transport.Refuse(transport.CodeBusy, "node %v does not answer: %v", node,
			got.err)
	}
	return nil, errGone
}

// ownerFirst returns the nodes that have a copy of a shard. The first one is the owner, as far as
// this node knows.
func (s *Service) ownerFirst(r *ring.Ring, shardID ring.ShardID) (nodes []ring.NodeID) {
	for _, rep := range r.Shard(shardID).Replicas {
		nodes = append(nodes, rep.Node)
	}
	if i := slices.Index(nodes, s.cfg.Owner(shardID)); i > 0 {
		nodes[0], nodes[i] = nodes[i], nodes[0]
	}
	return nodes
}

func noOwner(s ring.ShardID, why error) error {
	text := fmt.Sprintf("no node answers for shard %d", s)
	if why != nil {
		text += ": " + why.Error()
	}
	return transport.Refuse(transport.CodeBusy, "%s", text)
}

// explainSilence names the nodes that still owe a reply, given when each was asked. Without it, a
// busy owner reads like a lost majority. A node that was asked a moment ago is not to blame.
func explainSilence(asked map[ring.NodeID]time.Time) (err error) {
	for _, id := range slices.Sorted(maps.Keys(asked)) {
		if time.Since(asked[id]) >= ownerTime {
			err = errors.Join(err,
				fmt.Errorf("node %v has not replied in time, and may be overloaded or cut off", id))
		}
	}
	return err
}

type result struct {
	hereAnswer
	node ring.NodeID
	err  error
}

func (s *Service) askHere(ctx context.Context, id ring.NodeID, q *hereRequest) (out result) {
	out.node = id
	if id == s.cfg.Node {
		if out.hereAnswer, out.err = s.here(ctx, q); out.err != nil {
			out.err = transport.Refuse(transport.CodeOf(out.err), "%v", out.err)
		}
		return out
	}
	body, err := msgpack.Marshal(q)
	if err != nil {
		out.err = err
		return out
	}
	b, err := s.cfg.Peers().AskOften(ctx, id, requestHere, body)
	if err == nil {
		err = transport.DecodeBody(b, &out.hereAnswer)
	}
	out.err = err
	return out
}
