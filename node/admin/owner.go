package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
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

// place is a shard as this node can read it.
type place struct {
	shard.Reader
	shard ring.ShardID
	token shard.Token // 0: this node is not the owner, and reads its copy
}

func (a *Admin) answerHere(ctx context.Context, body []byte) ([]byte, error) {
	var q hereRequest
	if err := transport.DecodeBody(body, &q); err != nil {
		return nil, err
	}
	out, err := a.here(ctx, &q)
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(&out)
}

func (a *Admin) here(ctx context.Context, q *hereRequest) (out hereAnswer, err error) {
	if err := checkShard(a.cfg.Ring(), int(q.Shard)); err != nil {
		return out, err
	}
	at, ok := a.place(q.Shard, q.Copy)
	if !ok {
		return hereAnswer{Elsewhere: true}, nil
	}
	if err := a.authorizeObject(ctx, q.Name, q.Body); err != nil {
		return out, err
	}
	switch q.Name {
	case "inspect":
		out.Body, err = a.inspect(ctx, at, q.Body)
	case "storage":
		out.Body, err = a.storage(at, q.Body)
	case "pages":
		out.Body, err = a.pages(at, q.Body)
	case "tables":
		out.Body, err = a.tables(ctx, at, q.Body)
	case "export":
		out.Body, err = a.export(ctx, at, q.Body)
	case "import":
		out.Body, err = a.store(ctx, at, q.Body)
	case "evict":
		out.Body, err = a.evict(ctx, at, q.Body)
	case "delete":
		out.Body, err = a.delete(ctx, at, q.Body)
	default:
		err = fmt.Errorf("the question %q is not known here: this node runs version %s", q.Name,
			a.cfg.Version)
	}
	if errors.Is(err, errElsewhere) {
		return hereAnswer{Elsewhere: true}, nil
	}
	return out, err
}

// errElsewhere means that the shard has moved to another node meanwhile.
var errElsewhere = errors.New("this node does not own the shard")

// place returns a reader of the shard if this node owns it. Otherwise, if copied is set, it returns
// a reader of the local copy.
func (a *Admin) place(s ring.ShardID, copied bool) (place, bool) {
	if r, t, ok := a.cfg.Host.Stored(s); ok {
		return place{r, s, t}, true
	}
	if r := a.cfg.Ring(); copied && r != nil {
		// A learner's copy may be incomplete.
		if rep, ok := r.Shard(s).On(a.cfg.Node); ok && rep.Role != ring.Learner {
			return place{a.cfg.Copy(s), s, 0}, true
		}
	}
	return place{}, false
}

// Timing of the search for a shard's owner.
const (
	ownerPause = 100 * time.Millisecond // between two attempts, while the shard moves
	ownerTime  = time.Second            // before falling back to a copy, if allowed
)

// atOwner runs an operation on the owner of a shard. It tries the hinted owner first. If there is
// no result soon, it tries all replicas; only the owner runs the operation. A read is retried on
// the other replicas while a slow response is pending. A change is retried only when no request is
// pending. If copied is set, a read falls back to a copy after ownerTime; the copy may lack the
// latest acknowledged writes.
func (a *Admin) atOwner(ctx context.Context, s ring.ShardID, name string, body []byte,
	copied bool) ([]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began, changes := time.Now(), a.operations()[name].changes
	answers := make(chan result)
	asked, heard := map[ring.NodeID]bool{}, map[ring.NodeID]error{}
	ask := func(nodes []ring.NodeID) {
		q := hereRequest{Name: name, Shard: s, Body: body,
			Copy: copied && !changes && time.Since(began) >= ownerTime}
		ctx := transport.WithPatience(ctx, time.Since(began))
		for _, id := range nodes {
			if _, answered := heard[id]; answered || asked[id] {
				continue
			}
			asked[id] = true
			go func() {
				select {
				case answers <- a.askHere(ctx, id, &q):
				case <-ctx.Done():
				}
			}()
		}
	}
	look := time.NewTicker(ownerPause)
	defer look.Stop()
	var last error
	for first := true; ; first = false {
		r := a.cfg.Ring()
		if a.cfg.Peers() == nil || r == nil {
			return nil, errForming
		}
		if nodes := a.ownerFirst(r, s); first {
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
			delete(asked, got.node)
			heard[got.node] = got.err
		case <-look.C:
			if len(heard) > 0 && (!changes || len(asked) == 0) {
				last = errors.Join(slices.Collect(maps.Values(heard))...)
				clear(heard)
			}
		case <-ctx.Done():
			return nil, noOwner(s, last)
		}
	}
}

// ownerFirst returns the nodes that have a copy of a shard. The first one is the owner, as far as
// this node knows.
func (a *Admin) ownerFirst(r *ring.Ring, s ring.ShardID) (nodes []ring.NodeID) {
	for _, rep := range r.Shard(s).Replicas {
		nodes = append(nodes, rep.Node)
	}
	if i := slices.Index(nodes, ring.NodeID(a.owner(s).Node)); i > 0 {
		nodes[0], nodes[i] = nodes[i], nodes[0]
	}
	return nodes
}

func noOwner(s ring.ShardID, why error) error {
	text := fmt.Sprintf("nobody answers for shard %d", s)
	if why != nil {
		text += ": " + why.Error()
	}
	return transport.Refuse(transport.CodeBusy, "%s", text)
}

type result struct {
	hereAnswer
	node ring.NodeID
	err  error
}

func (a *Admin) askHere(ctx context.Context, id ring.NodeID, q *hereRequest) (out result) {
	out.node = id
	if id == a.cfg.Node {
		if out.hereAnswer, out.err = a.here(ctx, q); out.err != nil {
			out.err = transport.Refuse(transport.CodeOf(out.err), "%v", out.err)
		}
		return out
	}
	body, err := msgpack.Marshal(q)
	if err != nil {
		out.err = err
		return out
	}
	b, err := a.cfg.Peers().AskOften(ctx, id, requestHere, body)
	if err == nil {
		err = transport.DecodeBody(b, &out.hereAnswer)
	}
	out.err = err
	return out
}
