package node

import (
	"context"
	"log/slog"

	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/bootstrap/founding"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/outage"
)

// Switch cuts a node off from the network, for demonstrations and tests: see Config.Switch.
type Switch = outage.Switch

// From says which cluster's objects a development session works on: see Config.From.
type From = overlay.Config

// Aliases of the request and response types of package admin.
type (
	// Status is the answer to the request "status".
	Status = admin.Status
	// NodeStatus is one node as the answering node sees it.
	NodeStatus = admin.NodeStatus
	// NodeInfo names a node by its ID and its --listen address as others reach it.
	NodeInfo = admin.NodeInfo
	// Quarantined is an object that does not run for a while, because the nodes that ran it died.
	Quarantined = admin.Quarantined
	// HaltedReplica is a replica that does not work any more.
	HaltedReplica = admin.HaltedReplica
	// RefusedMessages counts the messages of one node that another one did not accept.
	RefusedMessages = admin.RefusedMessages
	// ClassDifference is a class in which the programs of the nodes differ.
	ClassDifference = admin.ClassDifference
	// Move is one replica that is being added or removed.
	Move = admin.Move
	// Where is the answer to the request "where".
	Where = admin.Where
	// WhereRequest is the body of the request "where".
	WhereRequest = admin.WhereRequest

	// Verification is what VerifyCluster and VerifyData found.
	Verification = admin.Verification
	// VerifiedNode says where a node's history was read.
	VerifiedNode = admin.VerifiedNode
	// VerifiedGroup is the verdict on one shard, or on the system shard.
	VerifiedGroup = admin.VerifiedGroup
	// VerifiedRings says which epochs' tables were compared between nodes.
	VerifiedRings = admin.VerifiedRings
	// Progress receives the progress of a verification.
	Progress = admin.Progress
)

// DecodeStatus decodes the answer to the request "status".
func DecodeStatus(b []byte) (Status, error) { return admin.DecodeStatus(b) }

// DecodeWhere decodes the answer to the request "where".
func DecodeWhere(b []byte) (Where, error) { return admin.DecodeWhere(b) }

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
	ctx context.Context, cl *client.Client, server string, progress Progress,
) (*Verification, error) {
	return admin.VerifyCluster(ctx, cl, server, progress)
}

// VerifyData compares data directories of nodes that do not run. It changes nothing.
func VerifyData(
	ctx context.Context, dirs []string, log *slog.Logger, progress Progress,
) (*Verification, error) {
	return admin.VerifyData(ctx, dirs, log, progress)
}

// Candidate is a node without a cluster.
//
// Deprecated: no function takes or returns it.
type Candidate = founding.Candidate

// Proposal is what a cluster would begin as.
//
// Deprecated: no function takes or returns it.
type Proposal = founding.Proposal

// Outcome is how a Proposal ended.
//
// Deprecated: no function takes or returns it.
type Outcome = founding.Outcome

// Deprecated: no function takes or returns them.
const (
	OutcomePending   = founding.OutcomePending
	OutcomeCommitted = founding.OutcomeCommitted
	OutcomeAborted   = founding.OutcomeAborted
)
