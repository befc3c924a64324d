package ops

import "context"

// Workflow is a workflow that a Worker declares.
type Workflow struct {
	Class  string `json:"class"` // of its runs
	Name   string `json:"name"`
	Export string `json:"class_name"`
	Worker string `json:"worker"`
}

// RunClasses says which classes of a node have runs.
type RunClasses struct {
	Flows []string // including the classes of Workflows
	// Workflows are those that are deployed. It is nil if the node cannot run any.
	Workflows []Workflow
	// Classes are those whose objects can be called, such as Durable Objects.
	Classes   []struct{ Class string }
	Upgrading bool // see ListFlows
}

// ListRunClasses asks one node.
func (c *Client) ListRunClasses(ctx context.Context) (*RunClasses, error) {
	return askJSON[RunClasses](ctx, c, "classes", struct{}{})
}

// RunCounts counts the runs of a workflow that have started and ended on one node.
type RunCounts struct {
	Started  uint64 `json:"started"`
	Done     uint64 `json:"done"`
	Failed   uint64 `json:"failed"`
	Canceled uint64 `json:"canceled"` // terminated
}
