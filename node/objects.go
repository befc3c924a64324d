package node

import (
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/admin/value"
)

// Requests and responses about objects, in JSON. Package admin describes them.
type (
	ObjectsRequest = admin.ObjectsRequest
	MayCopy        = admin.MayCopy
	Objects        = admin.Objects
	ObjectRequest  = admin.ObjectRequest
	Inspection     = admin.Inspection
	StorageRequest = admin.StorageRequest
	Storage        = admin.Storage
	PagesRequest   = admin.PagesRequest
	Pages          = admin.Pages
	TablesRequest  = admin.TablesRequest
	Tables         = admin.Tables
	ExportRequest  = admin.ExportRequest
	ExportCursor   = admin.ExportCursor
	Export         = admin.Export
	DeleteRequest  = admin.DeleteRequest
	Checkup        = admin.Checkup
	Hot            = admin.Hot

	// TailQuestion and TailAnswer are the request and response with which a tail polls each node.
	TailQuestion = tail.Question
	TailAnswer   = tail.Answer
	TailRecord   = tail.Record
)

// TailWait is how long a node waits for a record before it answers that there is none.
const TailWait = admin.TailWait

// TailOutcomes are the outcomes that a record may have.
var TailOutcomes = tail.Outcomes

// Bounds of one list of objects.
const (
	ObjectsDefault = admin.ObjectsDefault
	ObjectsMax     = admin.ObjectsMax
)

// Text is a string of arbitrary bytes. It is encoded as a JSON string if it is valid UTF-8.
type Text = value.Text

// Value is an encoded value. Its JSON form is that of an export.
type Value = value.Value
