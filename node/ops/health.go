package ops

import (
	"context"
	"time"
)

// Health is the answer to the request "health", and what the command doctor prints as JSON.
type Health struct {
	OK       bool      `json:"ok"`       // all findings are notes
	Findings []Finding `json:"findings"` // the most serious first
	// Scrubbed says when each node has last read all its files, if it has.
	Scrubbed map[string]time.Time `json:"scrubbed,omitempty"`
	// Symptoms names what the cluster fails to do, whether or not a finding has the cause.
	Symptoms []string `json:"symptoms,omitempty"`
	// Checked says what was seen to work, a line for each symptom that is absent.
	Checked []string `json:"checked,omitempty"`
}

// Finding describes a problem and its remedy.
type Finding struct {
	Cause   string `json:"cause"` // a short name that does not change
	Problem string `json:"problem"`
	Advice  string `json:"advice"`
	Note    bool   `json:"note,omitempty"` // worth knowing; nothing is broken
	// Nodes are the IDs of the nodes concerned. For the cause "mixed-builds", which is an update in
	// progress, they are those that run the older program.
	Nodes   []string `json:"nodes,omitempty"`
	Objects []string `json:"objects,omitempty"` // each Class/key
}

// Health returns the problems of the cluster, as a node sees them.
func (c *Client) Health(ctx context.Context) (*Health, error) {
	return askJSON[Health](ctx, c, "health", struct{}{})
}
