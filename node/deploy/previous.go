package deploy

import "github.com/ringfence/ringfence/node/deploy/plan"

// This file has what 0.7.0 needs to hear, or it takes the sender for an early release. This release
// sends it and never reads it. Delete the file with the support for 0.7.0.

// previousRequest is part of each request. Without it, an owner of 0.7.0 would withhold the table,
// and its commands would refuse deployments.
type previousRequest struct {
	Format     int  `json:"format,omitempty"`
	HasModules bool `json:"has_modules,omitempty"`
}

var requestForPrevious = previousRequest{Format: plan.Format, HasModules: true}

// allUpdated is plan.Code.AllUpdated. Without it, an owner of 0.7.0 that has not heard all members
// would let a new Worker keep its WebSockets open after lost work.
const allUpdated = true

// previousMember is part of each member, even a silent one. Without it, a command of 0.7.0 would
// refuse bindings, routes, previews and email addresses.
type previousMember struct {
	Dates    bool `json:"dates,omitempty"`
	Hides    bool `json:"hides,omitempty"`
	Updates  bool `json:"updates,omitempty"`
	Windows  bool `json:"windows,omitempty"`
	Reserves bool `json:"reserves,omitempty"`
	Format   int  `json:"format,omitempty"`
}

var memberForPrevious = previousMember{Dates: true, Hides: true, Updates: true, Windows: true,
	Reserves: true, Format: plan.Format}

// previousResponse is part of the responses of the table's owner.
type previousResponse struct {
	// Without Guarded, a command of 0.7.0 would refuse --preview.
	Guarded bool `json:"guarded,omitempty"`
	// Without Counted, it would say that the counts of objects leave out these processes.
	Counted []string `json:"counted,omitempty"`
}

func responseForPrevious(q *request, reports []plan.Report) previousResponse {
	r := previousResponse{Guarded: q.Preview}
	if q.Name == requestList {
		for _, report := range reports {
			r.Counted = append(r.Counted, report.Process)
		}
	}
	return r
}

// marks are part of a manifest. Without them, 0.7.0 would take a version for one that an early
// release has stored, and run it with that release's bugs. This release never acts on them. A
// reopened version keeps those that it has, and so its ID.
type marks struct {
	Intl         bool `json:"intl,omitempty"`
	HidesExports bool `json:"hides_exports,omitempty"`
	StreamsFlow  bool `json:"streams_flow,omitempty"`
	Since050     bool `json:"since_050,omitempty"`
	Since060     bool `json:"since_060,omitempty"`
	Since070     bool `json:"since_070,omitempty"`
}

var allMarks = marks{Intl: true, HidesExports: true, StreamsFlow: true, Since050: true,
	Since060: true, Since070: true}
