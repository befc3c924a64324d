package admin

import (
	"context"
	"log/slog"

	"github.com/ringfence/ringfence/node/admin/internal/verify"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// The requests and responses. Package ops describes them.
type (
	Status          = ops.Status
	NodeStatus      = ops.NodeStatus
	NodeInfo        = ops.NodeInfo
	Quarantined     = ops.Quarantined
	HaltedReplica   = ops.HaltedReplica
	RefusedMessages = ops.RefusedMessages
	ClassDifference = ops.ClassDifference
	Move            = ops.Move
	WhereRequest    = ops.WhereRequest
	Where           = ops.Where
	Checkup         = ops.Checkup
	Hot             = ops.Hot
	MayCopy         = ops.MayCopy
	ObjectsRequest  = ops.ObjectsRequest
	Objects         = ops.Objects
	Object          = ops.Object
	ObjectRequest   = ops.ObjectRequest
	Inspection      = ops.Inspection
	Alarm           = ops.Alarm
	StorageRequest  = ops.StorageRequest
	Storage         = ops.Storage
	Entry           = ops.Entry
	PagesRequest    = ops.PagesRequest
	Pages           = ops.Pages
	Page            = ops.Page
	TablesRequest   = ops.TablesRequest
	Tables          = ops.Tables
	CallRequest     = ops.CallRequest
	CallAnswer      = ops.CallAnswer
	Eviction        = ops.Eviction
	Exported        = ops.Exported
	ExportRequest   = ops.ExportRequest
	ExportCursor    = ops.ExportCursor
	DatabaseCursor  = ops.DatabaseCursor
	Export          = ops.Export
	DeleteRequest   = ops.DeleteRequest
	Verification    = ops.Verification
	VerifiedNode    = ops.VerifiedNode
	WrongSender     = ops.WrongSender
	VerifiedGroup   = ops.VerifiedGroup
	VerifiedRings   = ops.VerifiedRings
	Progress        = ops.Progress
)

// Bounds of one list of objects.
const (
	ObjectsDefault = ops.ObjectsDefault
	ObjectsMax     = ops.ObjectsMax
)

// VerifyCluster compares what all nodes of a running cluster recorded. It changes nothing. An error
// means that nothing could be verified; the result names nodes that did not answer. progress may be
// nil.
func VerifyCluster(ctx context.Context, cl *client.Client, server string,
	progress Progress) (*Verification, error) {
	return verify.Cluster(ctx, cl, server, progress)
}

// VerifyData compares data directories of nodes that do not run: histories, what is left of the
// logs, and the states of all copies, key by key. It changes nothing. An error means that nothing
// could be verified. progress may be nil.
func VerifyData(ctx context.Context, dirs []string, log *slog.Logger,
	progress Progress) (*Verification, error) {
	return verify.Data(ctx, dirs, log, progress)
}
