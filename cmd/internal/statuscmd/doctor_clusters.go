package statuscmd

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/client/inner"
)

// strangerTimeout is how long doctor waits for an answer at the address of a silent member.
const strangerTimeout = 2 * time.Second

// addOtherClusters asks which cluster answers at the addresses of silent members. Nodes report that
// too, but only after some seconds. From outside the cluster's network it asks nothing: the same
// addresses belong to other hosts there.
func addOtherClusters(ctx context.Context, cl *shell.Asker, tls string, f *health.Facts) {
	if inner.Of(cl.Conn).Relayed() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, strangerTimeout)
	defer cancel()
	silent := f.Silent()
	var wg sync.WaitGroup
	for i, n := range f.Status.Nodes {
		if !slices.Contains(silent, n.ID) {
			continue
		}
		wg.Go(func() {
			// The connection of cl names its cluster, so a node of another one refuses it.
			other, err := client.Dial(ctx, []string{n.Addr}, &client.Options{TLS: tls})
			if err != nil {
				return
			}
			defer other.Close()
			r, err := ops.At(other, n.Addr).Ring(ctx)
			if err == nil && r.Cluster().String() != f.Status.Cluster {
				f.Checkups[i].OtherClusters = []ops.OtherCluster{{ID: r.Cluster().String(),
					Displaced: []string{n.ID}, Join: findJoinAddress(ctx, cl, silent)}}
			}
		})
	}
	wg.Wait()
}

// findJoinAddress returns the --gossip address of a member that is not silent, or "".
func findJoinAddress(ctx context.Context, cl *shell.Asker, silent []string) string {
	if r, err := cl.Ring(ctx); err == nil {
		for _, m := range r.Members() {
			if !slices.Contains(silent, m.ID.String()) {
				return m.GossipAddr
			}
		}
	}
	return ""
}
