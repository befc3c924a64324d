package control

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/internal/heal/verdict"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/transport"
)

// Admission is a node's request to become a member.
type Admission struct {
	Member   ring.Member `msgpack:"member"`
	Shards   int         `msgpack:"shards"`   // 0: not given
	Replicas int         `msgpack:"replicas"` // 0: not given
	Zone     string      `msgpack:"zone,omitempty"`
	// Format is that of the node's build. 0.7.0 does not send it: see KnownFormat.
	Format ring.Format `msgpack:"format,omitempty"`
	// Former is the old ID of a replaced node. Its admission deletes that entry. Otherwise a remove
	// of the old ID would succeed, while the machine stays a member.
	Former ring.NodeID `msgpack:"former,omitempty"`
	// ClusterName is the node's --cluster-name.
	ClusterName string `msgpack:"cluster_name,omitempty"`
	// Via is the only node that may receive the request; 0: any. Without it, a node of another
	// cluster that has taken over the address would admit the new one.
	Via ring.NodeID `msgpack:"-"`
}

// admitted answers an Admission.
type admitted struct {
	Ring   []byte `msgpack:"ring"`
	Timing string `msgpack:"timing"`
}

// Join asks the members of a cluster, which listen at addrs, to admit a node, and notes its cluster
// in the data directory. joined is false if none of them could do it now.
func Join(
	ctx context.Context,
	e *store.Engine,
	log *slog.Logger,
	a Admission,
	addrs []string,
	peers Peers,
) (joined bool, err error) {
	body, err := msgpack.Marshal(sentAdmission{Admission: a, KnowsHolds: true})
	if err != nil {
		return false, err
	}
	for _, addr := range addrs {
		b, err := peers.AskAt(ctx, addr, a.Via, requestAdmit, body)
		if err == nil {
			return true, enter(e, log, a.Member.ID, b)
		}
		if c := transport.CodeOf(err); c == transport.CodeMismatch || c == transport.CodeNoMember {
			return false, err
		}
		log.Debug("not admitted yet", "asked", addr, "error", err)
	}
	return false, nil
}

func enter(e *store.Engine, log *slog.Logger, id ring.NodeID, b []byte) error {
	var a admitted
	if err := transport.DecodeBody(b, &a); err != nil {
		return err
	}
	r, err := ring.Decode(a.Ring)
	if err != nil {
		return err
	}
	me, ok := r.Member(id)
	if !ok {
		return fmt.Errorf("cluster %s answered with a ring that this node is not in", r.Cluster())
	}
	if me.State == ring.Joining { // a founder that missed the founding is up already
		if err := e.PutRecord(RecordNew, []byte{1}); err != nil {
			return err
		}
	}
	if err := e.PutRecord(RecordRing, a.Ring); err != nil {
		return err
	}
	log.Info("admitted", "cluster", r.Cluster(), "epoch", r.Epoch())
	return e.SetCluster(r.Cluster(), r.Shards(), r.Replicas(), a.Timing)
}

// MayServe checks that a data directory may serve its cluster from the address addr. It may not if
// the node has left the cluster, or if the directory is a copy and the original runs at its address
// in the ring: two processes with one identity would vote twice. probe connects to the node at an
// address.
func MayServe(
	ctx context.Context,
	e *store.Engine,
	addr string,
	probe func(ctx context.Context, addr string, id ring.NodeID) error,
) error {
	id := e.Identity().Node
	_, hasLeft, err := e.Record(RecordLeft)
	if err != nil {
		return err
	}
	last, err := lastAddress(e)
	if err != nil {
		return err
	}

	f := verdict.Facts{HasLeft: hasLeft}
	if last != "" && last != addr && !hasLeft { // the original cannot listen at our own address
		f.IsCopy = transport.CodeOf(probe(ctx, last, id)) == transport.CodeInUse
	}

	switch verdict.Decide(f).Reason {
	case verdict.NoMember:
		return fmt.Errorf("%w; or, since it has left, start it with --leave-on-stop", errLeft(e))
	case verdict.Copy:
		return fmt.Errorf("data directory %s is a copy: its node %s already runs at %s; "+
			"give this process another, empty --data to join as a new node", e.Dir(), id, last)
	}
	return nil
}

// lastAddress returns the node's address in its stored ring, or "".
func lastAddress(e *store.Engine) (string, error) {
	r, err := StoredRing(e)
	if err != nil || r == nil {
		return "", err
	}

	m, _ := r.Member(e.Identity().Node)
	return m.Addr, nil
}

func errLeft(e *store.Engine) error {
	return fmt.Errorf("data directory %s: %w", e.Dir(), NoMemberError(e.Identity().Node))
}

// NoMemberError returns the refusal of a node that the ring has dropped.
func NoMemberError(id ring.NodeID) error {
	return transport.Refuse(transport.CodeNoMember, "node %s is no member of this cluster any "+
		"more: give it another, empty --data to join as a new node", id)
}
