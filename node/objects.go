package node

import (
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/ops"
)

// TailWait is how long a node waits for a record before it answers that there is none.
const TailWait = ops.TailWait

// TailOutcomes are the outcomes that a record may have.
var TailOutcomes = tail.Outcomes

// Bounds of one list of objects.
const (
	ObjectsDefault = ops.ObjectsDefault
	ObjectsMax     = ops.ObjectsMax
)
