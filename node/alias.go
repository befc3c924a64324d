package node

import (
	"context"
	"log/slog"

	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/outage"
)

// Switch cuts a node off from the network, for demonstrations and tests: see Config.Switch.
type Switch = outage.Switch

// From says which cluster's objects a development session works on: see Config.From.
type From = overlay.Config

// DecodeStatus decodes the answer to the request "status".
func DecodeStatus(b []byte) (ops.Status, error) { return admin.DecodeStatus(b) }

// DecodeWhere decodes the answer to the request "where".
func DecodeWhere(b []byte) (ops.Where, error) { return admin.DecodeWhere(b) }

// NodeRequest encodes the body of the requests "leave" and "remove" for the node with the given ID.
func NodeRequest(id string) ([]byte, error) { return admin.NodeRequest(id) }

// Placed counts the shards that a ring places first on the member that listens at addr. answer is
// the response to the request "ring".
func Placed(answer []byte, addr string) (placed int, err error) {
	return admin.Placed(answer, addr)
}

// CheckArgument asks a node whether the JSON argument of a call has something that the method does
// not read.
func CheckArgument(ctx context.Context, c *client.Client, class, method string, arg []byte) error {
	return admin.CheckArgument(ctx, c, class, method, arg)
}

// VerifyCluster compares what all nodes of a running cluster recorded. It changes nothing.
func VerifyCluster(
	ctx context.Context, cl *client.Client, server string, progress ops.Progress,
) (*ops.Verification, error) {
	return admin.VerifyCluster(ctx, cl, server, progress)
}

// VerifyData compares data directories of nodes that do not run. It changes nothing.
func VerifyData(
	ctx context.Context, dirs []string, log *slog.Logger, progress ops.Progress,
) (*ops.Verification, error) {
	return admin.VerifyData(ctx, dirs, log, progress)
}
