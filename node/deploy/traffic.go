package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
)

// metered is an Engine that counts events by version.
type metered interface{ Traffic() *traffic.Meter }

// maxTrafficRows bounds the rows that the table's owner keeps for one process. It has room for all
// kinds of events of each Worker.
const maxTrafficRows = 8 * plan.MaxWorkers

// Traffic has the recent events of a process, or of all.
//
// Each process sends its own when it polls for the table. Asking the members instead would miss the
// gateways, which may serve all requests.
type Traffic struct {
	Rows []traffic.Row `json:"rows,omitempty"`
	// Uncounted names the processes whose events are missing, such as those that sent too many.
	Uncounted []string `json:"uncounted,omitempty"`
	// Outcomes come with the poll of a gateway.
	Outcomes *ops.ProcessOutcomes `json:"outcomes,omitempty"`
}

// ReadTraffic returns the recent events of all nodes and gateways that are alive.
func ReadTraffic(ctx context.Context, s Sender) (*Traffic, error) {
	r, err := (&asker{sender: s}).ask(ctx, requestList, &request{WithTraffic: true, Brief: true})
	if err != nil {
		return nil, fmt.Errorf("cannot read the traffic of Workers: %w", err)
	}
	return cmp.Or(r.Traffic, new(Traffic)), nil
}

// Totals returns the events of this process by version, for the metrics. f may be nil.
func (f *Follower) Totals() []traffic.Row {
	if m := f.findMeter(); m != nil {
		return m.Totals()
	}
	return nil
}

// Totals returns those of the node's Follower.
func (s *Service) Totals() []traffic.Row { return s.follower.Totals() }

func (f *Follower) recentTraffic() *Traffic {
	if e, ok := f.engine.(metered); ok {
		rows := e.Traffic().Recent()
		return &Traffic{Rows: rows[:min(len(rows), maxTrafficRows)]}
	}
	return nil
}

func (r *reports) sumTraffic() *Traffic {
	var sum Traffic
	var all [][]traffic.Row
	r.mu.Lock()
	r.forget()
	for name, report := range r.all {
		if report.traffic == nil {
			sum.Uncounted = append(sum.Uncounted, name)
		} else {
			all = append(all, report.traffic.Rows)
		}
	}
	r.mu.Unlock()
	slices.Sort(sum.Uncounted)
	sum.Rows = traffic.Merge(all...)
	return &sum
}
