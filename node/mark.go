package node

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/ringfence/ringfence/node/vault"
)

// The mark says that the command setup has founded the cluster, which status shows. Its value is
// the format of the founding release, from which a node of 0.7.0 takes its defaults.
const (
	markKey    = "setup" // in the object vault.Cluster, so that a restore keeps it
	markRecord = "setup" // a copy in the data directory, for a status without a majority
)

// mark caches the answer, which never changes once a cluster has served a caller.
type mark struct{ known atomic.Pointer[bool] }

// storeMark implements wiring.Node.StoreMark.
func (n *Node) storeMark(ctx context.Context) error {
	err := vault.NewClient(n.vault, vault.Cluster).Put(ctx, markKey, []byte{byte(ownFormat)})
	if err != nil {
		return fmt.Errorf("cannot store the mark of setup: %w", err)
	}
	return n.rememberMark(true)
}

func (n *Node) rememberMark(marked bool) error {
	n.mark.known.Store(&marked)
	if !marked {
		return nil
	}
	return n.engine.PutRecord(markRecord, []byte{1})
}

// readMark reports whether the cluster has the mark.
func (n *Node) readMark(ctx context.Context) (bool, error) {
	if known := n.mark.known.Load(); known != nil {
		return *known, nil
	}
	if _, found, err := n.engine.Record(markRecord); found || err != nil {
		return found, err
	}

	// The request is the node's own, and must not have the rights of the caller in ctx.
	own, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	e, err := vault.NewClient(n.vault, vault.Cluster).Get(own, markKey)
	if err != nil {
		return false, fmt.Errorf("cannot read the mark of setup: %w", err)
	}

	marked := e != nil && len(e.Value) > 0
	return marked, n.rememberMark(marked)
}
