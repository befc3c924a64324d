package admin

import (
	"context"
	"log/slog"

	"github.com/ringfence/ringfence/node/admin/internal/verify"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// VerifyCluster compares what all nodes of a running cluster recorded. It changes nothing. An error
// means that nothing could be verified; the result names nodes that did not answer. progress may be
// nil.
func VerifyCluster(ctx context.Context, cl *client.Client, server string,
	progress ops.Progress) (*ops.Verification, error) {
	return verify.Cluster(ctx, cl, server, progress)
}

// VerifyData compares data directories of nodes that do not run: histories, what is left of the
// logs, and the states of all copies, key by key. It changes nothing. An error means that nothing
// could be verified. progress may be nil.
func VerifyData(ctx context.Context, dirs []string, log *slog.Logger,
	progress ops.Progress) (*ops.Verification, error) {
	return verify.Data(ctx, dirs, log, progress)
}
