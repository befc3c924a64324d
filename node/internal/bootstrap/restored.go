package bootstrap

import (
	"github.com/ringfence/ringfence/node/internal/bootstrap/founding"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
)

// A directory that a restore has filled founds a cluster of one, and asks nobody: its groups exist
// already, each with this node as the only voter. In a cluster with other founders, their empty
// replicas would outvote it.
//
// The steps are the cluster's ID, the proposal, and FORMAT. Each is durable before the next begins,
// and a start after a crash does those that are left.

// recordRestored says that the node has founded its cluster from a restore.
const recordRestored = "restored"

// NameRestored gives a restored directory the ID of a new cluster, and does nothing to any other.
// Call it before gossip starts. Without an ID, the node would be let into the gossip of the old
// cluster, and new nodes would count it as a founder of theirs.
func NameRestored(e *store.Engine) error {
	id := e.Identity()
	if !e.Restored() || !id.Cluster.IsZero() {
		return nil
	}
	return e.SetCluster(newClusterID(), id.Shards, id.Replicas, id.Timing)
}

// FoundRestored founds the cluster that NameRestored has named, with self as its only member. It
// does nothing to any other directory.
func (b *Bootstrap) FoundRestored(e *store.Engine, self ring.Member) error {
	if !e.Restored() {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	id := e.Identity()
	err := b.decide(&founding.Proposal{ID: id.Cluster, Proposer: self.ID,
		Members: []ring.Member{self}, Shards: id.Shards, Replicas: id.Replicas, Timing: id.Timing})
	if err != nil {
		return err
	}
	if err := e.PutRecord(recordRestored, []byte{1}); err != nil {
		return err
	}
	b.log.Info("this node founds a new cluster with the restored data", "cluster", id.Cluster)
	return e.Founded()
}

// WasRestored reports whether the directory's node has founded its cluster from a restore.
func WasRestored(e *store.Engine) (bool, error) {
	_, ok, err := e.Record(recordRestored)
	return ok, err
}
