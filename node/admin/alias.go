package admin

import "github.com/ringfence/ringfence/node/ops"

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
)

// Bounds of one list of objects.
const (
	ObjectsDefault = ops.ObjectsDefault
	ObjectsMax     = ops.ObjectsMax
)
