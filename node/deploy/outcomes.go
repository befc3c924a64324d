package deploy

import (
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

// Outcomes returns those of the node, and those of all gateways if it owns the table. Nobody can
// ask a gateway, so each sends its own when it polls.
func (s *Service) Outcomes() []ops.ProcessOutcomes {
	return append(s.reports.gatewayOutcomes(), *s.follower.outcomes())
}

// outcomes returns those of this process. f may be nil.
func (f *Follower) outcomes() *ops.ProcessOutcomes {
	own := new(ops.ProcessOutcomes)
	m := f.findMeter()
	if m == nil {
		return own
	}

	all := m.Outcomes()
	for _, o := range all[:min(len(all), maxTrafficRows)] {
		w := ops.WorkerOutcomes{Worker: o.Worker, Workflow: o.Workflow, Class: o.Class,
			Queue: o.Queue}
		for _, p := range o.Periods {
			w.Periods = append(w.Periods, ops.OutcomePeriod(p))
		}
		own.Workers = append(own.Workers, w)
	}
	return own
}

func (r *reports) gatewayOutcomes() (all []ops.ProcessOutcomes) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.forget()
	for name, report := range r.all {
		if !strings.HasPrefix(name, gatewayPrefix) {
			continue
		}

		t := report.traffic
		o := ops.ProcessOutcomes{Gateway: name, Uncounted: t == nil || t.Outcomes == nil}
		if !o.Uncounted {
			o.Workers = aged(t.Outcomes.Workers, time.Since(report.at))
		}
		all = append(all, o)
	}
	return all
}

// aged returns a copy of outcomes that were reported some time ago.
func aged(reported []ops.WorkerOutcomes, ago time.Duration) (all []ops.WorkerOutcomes) {
	for _, w := range reported {
		w.Periods = slices.Clone(w.Periods)
		for i := range w.Periods {
			w.Periods[i].Age += ago
		}
		all = append(all, w)
	}
	return all
}
