package node

import "context"

// loadErrors reads the history of errors. A node starts without it if its file is damaged.
func (n *Node) loadErrors() {
	b, err := n.engine.ReadErrors()
	if b != nil && err == nil {
		err = n.host.Tail().LoadErrors(b)
	}
	if err != nil {
		component(n.log, "node").Warn("cannot read the history of errors", "error", err,
			"effect", "tail --since and the console lack this node's earlier errors")
	}
}

// saveErrors keeps the file of the history up to date until ctx ends.
func (n *Node) saveErrors(ctx context.Context) {
	failing := false
	n.host.Tail().SaveErrors(ctx, func(b []byte) bool {
		err := n.engine.WriteErrors(b)
		if err != nil && !failing && !n.cfg.isPowerOff() {
			component(n.log, "node").Warn("cannot save the history of errors", "error", err,
				"effect", "a restart loses the newer ones, unless a later attempt succeeds")
		}
		failing = err != nil
		return !failing
	})
}
