package deploy

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
)

// progressReporter is an Engine that says what has become of the instances of objects.
type progressReporter interface {
	Progress() map[string]program.Progress
}

// workReporter is an Engine that knows which versions still have work.
type workReporter interface {
	IsWorking(class, version string) bool
}

// IsWorking reports whether an object of a class has unfinished work on a version, on this node.
func (s *Service) IsWorking(class, version string) bool {
	if s.follower == nil {
		return false
	}
	e, ok := s.follower.engine.(workReporter)
	return ok && e.IsWorking(class, version)
}

// maxRemedies bounds what the table's owner keeps for one Worker of one process.
const maxRemedies = 16

// progress has the figures of a process, or their sum. Like Traffic, it comes with each poll.
type progress struct {
	Workers map[string]ops.WorkerProgress `json:"workers,omitempty"`
}

// readProgress returns the figures of each Worker in the process's table, or nil without an engine.
func (f *Follower) readProgress() map[string]ops.WorkerProgress {
	e, ok := f.engine.(progressReporter)
	v := f.view.Load()
	if !ok || v == nil {
		return nil
	}
	all, counted := map[string]ops.WorkerProgress{}, e.Progress()
	for name := range v.workers {
		all[name] = convertProgress(counted[name])
	}
	return all
}

// reportProgress leaves out the Workers that have nothing to report, so they cost a poll nothing.
func (f *Follower) reportProgress() *progress {
	report := new(progress)
	e, ok := f.engine.(progressReporter)
	v := f.view.Load()
	if !ok || v == nil {
		return report
	}
	for name, p := range e.Progress() {
		if _, deployed := v.workers[name]; !deployed || p.Older == 0 && len(p.CutOff) == 0 {
			continue
		}
		if report.Workers == nil {
			report.Workers = map[string]ops.WorkerProgress{}
		}
		report.Workers[name] = convertProgress(p)
	}
	return report
}

func convertProgress(p program.Progress) ops.WorkerProgress {
	w := ops.WorkerProgress{Older: p.Older, CutOff: map[string]uint64{}}
	for remedy, n := range p.CutOff {
		w.CutOff[string(remedy)] = n
	}
	return w
}

func (p *progress) isTooLarge() bool {
	for _, w := range p.Workers {
		if len(w.CutOff) > maxRemedies {
			return true
		}
	}
	return len(p.Workers) > plan.MaxWorkers
}

// noteProgress adds p to a report that note has taken.
func (r *reports) noteProgress(report *plan.Report, p *progress) {
	if report == nil {
		return
	}
	if p != nil && p.isTooLarge() {
		p = nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if t, known := r.all[report.Process]; known {
		t.progress = p
		r.all[report.Process] = t
	}
}

// sumProgress adds up the recent reports.
func (r *reports) sumProgress() *progress {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forget()
	all := map[string]ops.WorkerProgress{}
	for _, report := range r.all {
		if report.progress == nil {
			continue
		}
		for name, p := range report.progress.Workers {
			sum := all[name]
			sum.Older += p.Older
			if sum.CutOff == nil {
				sum.CutOff = map[string]uint64{}
			}
			for remedy, n := range p.CutOff {
				sum.CutOff[remedy] += n
			}
			all[name] = sum
		}
	}
	return &progress{all}
}

// Overview is the table without secrets, and what the processes say of it.
type Overview struct {
	Table   *plan.Table
	Reports []plan.Report

	progress     map[string]ops.WorkerProgress
	emailDomains email.Domains
}

func newOverview(r *response) *Overview {
	return &Overview{Table: cmp.Or(r.Table, new(plan.Table)), Reports: r.Reports,
		emailDomains: r.EmailDomains, progress: cmp.Or(r.Progress, new(progress)).Workers}
}

// Updates has a Worker's settings and their effects, as `deployments` and the console show them.
type Updates struct {
	Strategy Strategy     `json:"code_update_strategy"`
	Sockets  plan.Sockets `json:"sockets"`
	Older    int          `json:"older_objects"` // that still run code which was replaced
	CutOff   []CutOff     `json:"cut_off"`       // since each live node has started
}

// Strategy is code_update_strategy, as in a Wrangler file.
type Strategy struct {
	Mode     string  `json:"mode"`
	MaxDelay float64 `json:"max_delay,omitempty"` // seconds
}

// CutOff counts the instances that have lost work which one setting would have saved.
type CutOff struct {
	Remedy    program.Remedy `json:"remedy"`
	Instances uint64         `json:"instances"`
	Advice    string         `json:"advice"`
}

// DescribeUpdates returns those of a Worker, summed over the nodes.
func (o *Overview) DescribeUpdates(worker string) Updates {
	s, p := o.Table.FindSettings(worker), o.progress[worker]
	u := Updates{Strategy{Mode: "immediate"}, s.Sockets, p.Older, []CutOff{}}
	if s.Delay > 0 {
		u.Strategy = Strategy{"deferred", float64(s.Delay.Milliseconds()) / 1000}
	}
	for _, name := range slices.Sorted(maps.Keys(p.CutOff)) {
		if remedy, n := program.Remedy(name), p.CutOff[name]; n > 0 {
			u.CutOff = append(u.CutOff, CutOff{remedy, n, remedy.Advise()})
		}
	}
	return u
}
