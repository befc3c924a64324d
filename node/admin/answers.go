package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/node/admin/internal/verify"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/ports"
)

// quarantinedMax bounds the quarantined objects that a node lists in its status.
const quarantinedMax = 100

func (a *Admin) answerSelf(ctx context.Context, _ []byte) ([]byte, error) {
	return msgpack.Marshal(a.self(ctx))
}

func (a *Admin) answerBuild(context.Context, []byte) ([]byte, error) {
	return msgpack.Marshal(a.cfg.Build)
}

func answerPorts(context.Context, []byte) ([]byte, error) { return ports.Answer() }

// self returns this node's own status.
func (a *Admin) self(ctx context.Context) selfStatus {
	s := selfStatus{
		NodeStatus: ops.NodeStatus{
			ID:      a.cfg.Node.String(),
			Addr:    a.cfg.Addr,
			State:   "up",
			Version: a.cfg.Version,
			HTTP:    a.cfg.HTTPAddr,
			HTTPURL: a.httpURL(),
			Disk:    diskTrouble(a.cfg.Data.Disk()),
			Build:   a.cfg.Build.Program,
			Zone:    a.zone(),

			ClusterName: a.cfg.ClusterName,
		},
		Classes: a.cfg.Build,
		Backup:  a.backup(),
	}
	if a.cfg.Expires != nil {
		s.Encrypted, s.Certificate = true, certificates(a.cfg.Certificates).expiry()
	}
	r, groups := a.cfg.Ring(), a.cfg.Groups()
	if r == nil || groups == nil {
		s.State = "joining"
		return s
	}
	if m, ok := r.Member(a.cfg.Node); ok && m.State != ring.Lost {
		s.State = m.State.String()
	}
	if a.cfg.Work != nil {
		s.MessagesWaiting, s.MessagesDelivered = a.cfg.Work.Messages()
		s.MessagesWithin = a.cfg.Work.MessagesWithin()
	}
	if a.cfg.Rebalancing != nil {
		s.Rebalancing = a.cfg.Rebalancing()
	}
	owned := a.Owned()
	s.Owned, s.Quarantined = len(owned), a.quarantined()
	s.Held = a.objects.SumHolds(owned)
	s.Groups = leads(ctx, r, groups, owned, s.Zone != "")
	if s.Groups.System {
		s.Unreachable = a.listUnreachable()
	}
	s.Halted, s.Refused = halted(a.cfg.Node, r, groups), a.refused()
	return s
}

// quarantined returns the objects in quarantine on this node, sorted by name.
func (a *Admin) quarantined() (out []ops.Quarantined) {
	for _, q := range a.cfg.Host.Quarantined() {
		out = append(out,
			ops.Quarantined{Object: q.Object.String(), Method: q.Method, Until: q.Until.UTC()})
	}
	slices.SortFunc(out, func(a, b ops.Quarantined) int {
		return strings.Compare(a.Object, b.Object)
	})
	return hideSecrets(a, out[:min(len(out), quarantinedMax)])
}

func (a *Admin) refused() (out []ops.RefusedMessages) {
	for _, r := range a.cfg.Refusals.List() {
		out = append(out, ops.RefusedMessages{
			From:    r.From.String(),
			By:      a.cfg.Node.String(),
			Refused: r.Refused,
			Dropped: r.Dropped,
		})
	}
	return out
}

func (a *Admin) answerStatus(ctx context.Context, _ []byte) ([]byte, error) {
	s, err := a.status(ctx)
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(s)
}

// answerStatusJSON is answerStatus in JSON, for HTTP.
func (a *Admin) answerStatusJSON(ctx context.Context, _ []byte) ([]byte, error) {
	s, err := a.status(ctx)
	if err != nil {
		return nil, err
	}
	return encodeJSON(s)
}

// status collects the status of all members concurrently.
func (a *Admin) status(ctx context.Context) (*ops.Status, error) {
	r := a.cfg.Ring()
	if r == nil {
		return nil, request.ErrForming
	}
	members := r.Members()
	inView := make(map[ring.NodeID]bool)
	for _, m := range a.cfg.View().Members {
		inView[m.ID] = true
	}
	answers := make([]selfStatus, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		if m.ID == a.cfg.Node {
			answers[i] = a.self(ctx)
			continue
		}
		wg.Go(func() { answers[i] = a.askSelf(ctx, m.ID, inView[m.ID]) })
	}
	marked := a.readMark(ctx)
	wg.Wait()
	zones := a.zones()
	for i, m := range members {
		if answers[i].Zone == "" { // the member is silent
			answers[i].Zone = zones[m.ID]
		}
	}
	s := statusOf(r, answers)
	s.Setup = marked
	s.ClusterName = a.cfg.ClusterName
	for _, n := range s.Nodes {
		s.ClusterName = cmp.Or(s.ClusterName, n.ClusterName)
	}
	return s, nil
}

// markTime is short, because a status must also come from a cluster without a majority. A node
// waits only until it has read the mark once.
const markTime = 500 * time.Millisecond

func (a *Admin) readMark(ctx context.Context) bool {
	if a.cfg.ReadMark == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, markTime)
	defer cancel()
	marked, _ := a.cfg.ReadMark(ctx) // the status shows the shard that has no owner
	return marked
}

// askSelf requests a member's own status. A member that does not answer is suspect while gossip
// still shows it, and dead after that.
func (a *Admin) askSelf(ctx context.Context, id ring.NodeID, inView bool) selfStatus {
	s := selfStatus{
		NodeStatus: ops.NodeStatus{ID: id.String(), Addr: a.cfg.Peers().Address(id), State: "dead"},
	}
	if inView {
		s.State = "suspect"
	}
	b, err := a.askForState(ctx, id, requestSelf, nil)
	if err == nil {
		err = transport.DecodeBody(b, &s)
	}
	if err != nil {
		a.log.Debug("a member does not answer", "peer", id, "error", err)
	}
	return s
}

func (a *Admin) answerOwner(_ context.Context, body []byte) ([]byte, error) {
	var s uint32
	if err := transport.DecodeBody(body, &s); err != nil {
		return nil, err
	}
	if r := a.cfg.Ring(); r == nil || int(s) >= r.Shards() {
		return nil, fmt.Errorf("there is no shard %d here", s)
	}
	return msgpack.Marshal(a.owner(ring.ShardID(s)))
}

func (a *Admin) answerOwners(_ context.Context, body []byte) ([]byte, error) {
	var shards []ring.ShardID
	if err := transport.DecodeBody(body, &shards); err != nil {
		return nil, err
	}
	if len(shards) > ring.MaxShards {
		return nil, fmt.Errorf("cannot name the owners of %d shards: the limit is %d", len(shards),
			ring.MaxShards)
	}
	owners := make([]transport.Owner, len(shards))
	for i, s := range shards {
		if err := request.CheckShard(a.cfg.Ring(), int(s)); err != nil {
			return nil, err
		}
		owners[i] = a.owner(s)
	}
	return msgpack.Marshal(owners)
}

func (a *Admin) owner(s ring.ShardID) transport.Owner {
	var h replica.Hint
	ok := false
	if groups := a.cfg.Groups(); groups != nil {
		h, ok = groups.Hint(s.Group())
	}
	if !ok {
		h.Node = a.cfg.Ring().Owner(s)
	}
	return transport.Owner{
		Node:       uint64(h.Node),
		Token:      uint64(h.Token),
		Epoch:      uint64(h.Epoch),
		ReleasedBy: uint64(h.ReleasedBy),
	}
}

// answerWhere says where an object is: its shard, the shard's replicas, and its owner as the
// replica with the highest token knows it.
func (a *Admin) answerWhere(ctx context.Context, body []byte) ([]byte, error) {
	var q ops.WhereRequest
	if err := transport.DecodeBody(body, &q); err != nil {
		return nil, err
	}
	object := actor.ID{Class: q.Class, Key: q.Key}
	if err := object.Validate(); err != nil {
		return nil, err
	}
	r := a.cfg.Ring()
	if r == nil {
		return nil, request.ErrForming
	}
	s := r.ShardOf(q.Class, q.Key)
	w := ops.Where{Object: object.String(), Shard: uint32(s), Epoch: uint64(r.Epoch())}
	var best transport.Owner
	for _, rep := range r.Shard(s).Replicas {
		w.Replicas = append(w.Replicas, a.info(rep.Node))
		if o, err := a.ownerFrom(ctx, rep.Node, s); err == nil && o.Node != 0 &&
			o.Token >= best.Token {
			best = o
		}
	}
	if best.Node != 0 {
		w.Owner, w.Token = a.info(ring.NodeID(best.Node)), best.Token
	}
	return msgpack.Marshal(&w)
}

func (a *Admin) info(id ring.NodeID) ops.NodeInfo {
	return ops.NodeInfo{ID: id.String(), Addr: a.cfg.Peers().Address(id)}
}

func (a *Admin) ownerFrom(ctx context.Context, id ring.NodeID,
	s ring.ShardID) (o transport.Owner, err error) {
	if id == a.cfg.Node {
		return a.owner(s), nil
	}
	body, err := msgpack.Marshal(uint32(s))
	if err != nil {
		return o, err
	}
	b, err := a.cfg.Peers().Ask(ctx, id, requestOwner, body)
	if err != nil {
		return o, err
	}
	err = transport.DecodeBody(b, &o)
	return o, err
}

func (a *Admin) answerHistory(ctx context.Context, body []byte) ([]byte, error) {
	groups := a.cfg.Groups()
	if groups == nil {
		return nil, request.ErrForming
	}
	replicas, err := a.cfg.Data.Replicas()
	if err != nil {
		return nil, err
	}
	return verify.AnswerHistory(ctx, body, replicas, groups.History)
}
