package health

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/ops"
)

const (
	failingFor     = 30 * time.Second // longer than a failover
	failingLead    = 3                // failures more than successes
	failingSources = 3                // different objects or messages
	// Without further failures, a report ends after failingLife, or after burstLife if they all
	// came within failingFor.
	failingLife = time.Hour
	burstLife   = 5 * time.Minute
	forever     = time.Duration(math.MaxInt64)

	// The events of a stepTime weigh stepWeight at most. Otherwise the retries during a failover
	// would outweigh the minute around it, and a busy past would outweigh a dead present.
	stepTime   = 2 * time.Second
	stepWeight = 5
)

// outcomes are the periods of one process or of several, the newest first.
type outcomes []ops.OutcomePeriod

func (o outcomes) sorted() outcomes {
	return slices.SortedStableFunc(slices.Values(o),
		func(a, b ops.OutcomePeriod) int { return cmp.Compare(a.Age, b.Age) })
}

func processOutcomes(f *Facts) map[process]ops.ProcessOutcomes {
	reports := map[process]ops.ProcessOutcomes{} // after a handover, two nodes report a gateway
	for _, c := range f.Checkups {
		for _, o := range c.Outcomes {
			if o.Gateway != "" {
				reports[process{gateway: o.Gateway}] = o
			} else {
				reports[process{node: c.Node}] = o
			}
		}
	}
	return reports
}

// workerOutcomes returns the outcomes by their subject, as in "requests of the Worker shop".
func workerOutcomes(f *Facts) (all map[string]byProcess, uncounted []string) {
	all = map[string]byProcess{}
	for p, report := range processOutcomes(f) {
		if report.Uncounted {
			uncounted = append(uncounted, cmp.Or(p.gateway, p.node))
		}
		for _, w := range report.Workers {
			subject := eventsOf(w) + ofWorker + w.Worker
			if all[subject] == nil {
				all[subject] = byProcess{}
			}
			all[subject][p] = append(all[subject][p], w.Periods...).sorted()
		}
	}
	slices.Sort(uncounted)
	return all, uncounted
}

func eventsOf(w ops.WorkerOutcomes) string {
	switch {
	case w.Workflow != "":
		return "runs of the workflow " + w.Workflow
	case w.Class != "":
		return alarmsOf + w.Class
	case w.Queue != "":
		return batchesOf + w.Queue
	}
	return "requests"
}

// isIsolated reports whether the failures are those of very few objects or messages. Their
// repetitions would otherwise outnumber the events of any number of healthy ones.
func (o outcomes) isIsolated() bool {
	sources := map[uint32]bool{}
	for _, p := range o {
		for _, s := range p.Sources {
			sources[s] = true
		}
	}
	return len(sources) > 0 && len(sources) < failingSources
}

func (o outcomes) sum() (failed, all int) {
	for _, p := range o {
		failed += p.Failed
		all += p.Failed + p.Succeeded
	}
	return failed, all
}

// outage returns the newest periods, back to where failures lead by most. It returns none if they
// never lead by failingLead, or if successes have led by stepWeight since.
func (o outcomes) outage() (worst outcomes) {
	var lead, highest float64
	for end := 0; end < len(o) && lead > -stepWeight; {
		start := end
		for end < len(o) && o[end].Age-o[start].Age < stepTime {
			end++
		}

		failed, all := o[start:end].sum()
		lead += float64((2*failed-all)*stepWeight) / float64(max(all, stepWeight))
		if lead >= failingLead && lead > highest {
			worst, highest = o[:end], lead
		}
	}
	return worst
}

// lasts reports whether an outage has outlasted a failover, and is not known to be over. It
// needs a failure within uptime: a node that has started since has forgotten any later successes.
func (o outcomes) lasts(uptime time.Duration) bool {
	if failed, all := o.sum(); 2*failed <= all {
		return false
	}

	first := o[len(o)-1].Age
	last := o.lastFailure()
	if last > uptime {
		return false
	}
	if first-last >= failingFor {
		return last < failingLife
	}
	return first >= failingFor && last < burstLife && !o[0].EndsWell
}

// lastFailure returns the age of an outage's last failure.
func (o outcomes) lastFailure() time.Duration {
	return o[slices.IndexFunc(o, func(p ops.OutcomePeriod) bool { return p.Failed > 0 })].Age
}

// isFailure reports whether an outage is worth a finding.
func (o outcomes) isFailure(uptime time.Duration) bool { return o.lasts(uptime) && !o.isIsolated() }

func (o outcomes) commonestError() (text string) {
	counts := map[string]int{}
	for _, p := range o {
		counts[p.Error] += p.Failed
		if counts[p.Error] > counts[text] {
			text = p.Error
		}
	}
	return text
}

// These precede the names and the error in a finding.
const (
	alarmsOf  = "alarms of class "
	batchesOf = "batches of the queue "
	ofWorker  = " of the Worker "
	mostOften = ", most often with: "
)

// shortestUptime is the argument of lasts.
func shortestUptime(f *Facts) time.Duration {
	uptime := forever
	for _, c := range f.Checkups {
		if c.Uptime > 0 {
			uptime = min(uptime, c.Uptime)
		}
	}
	return uptime
}

func findFailingEvents(f *Facts) []ops.Finding {
	return append(findFailingWorkers(f), findFailingProcesses(f)...)
}

// findFailingWorkers judges the events of all processes together, so a quiet site needs no more
// failures in a large cluster than in a small one.
func findFailingWorkers(f *Facts) (found []ops.Finding) {
	uptime := shortestUptime(f)
	subjects, _ := workerOutcomes(f)
	for _, subject := range slices.Sorted(maps.Keys(subjects)) {
		if o := subjects[subject].pooled().outage(); o.isFailure(uptime) {
			places, ids := subjects[subject].blame(o[len(o)-1].Age)
			found = append(found, ops.Finding{Problem: o.describe(subject, places), Nodes: ids})
		}
	}
	return found
}

// findNewFailures reports the outages that are still too short for findFailingWorkers, because a
// failover could explain them.
func findNewFailures(f *Facts) (found []ops.Finding) {
	subjects, _ := workerOutcomes(f)
	for _, subject := range slices.Sorted(maps.Keys(subjects)) {
		if o := subjects[subject].pooled().outage(); o.isNew() && !o.isIsolated() {
			places, ids := subjects[subject].blame(o[len(o)-1].Age)
			found = append(found, ops.Finding{Problem: o.describe(subject, places), Nodes: ids})
		}
	}
	return found
}

// isNew reports whether an outage has begun within failingFor, and is not known to be over.
func (o outcomes) isNew() bool {
	failed, all := o.sum()
	return 2*failed > all && o[len(o)-1].Age < failingFor && !o[0].EndsWell
}

// unserved returns o with the maintenance pages among its failures, so that the rules of an outage
// also tell when a site is closed.
func (o outcomes) unserved() outcomes {
	o = slices.Clone(o)
	for i, p := range o {
		o[i].Failed += p.Maintenance
		o[i].Succeeded -= p.Maintenance
		o[i].EndsWell = p.EndsWell && o[i].Succeeded > 0
	}
	return o
}

func (o outcomes) maintenancePages() (n int) {
	for _, p := range o {
		n += p.Maintenance
	}
	return n
}

// findMaintenancePages reports the closed sites that findFailingWorkers does not. It counts pages
// and failures together, or a Worker with half of each would go unmentioned.
func findMaintenancePages(f *Facts) (found []ops.Finding) {
	uptime := shortestUptime(f)
	subjects, _ := workerOutcomes(f)
	for _, subject := range slices.Sorted(maps.Keys(subjects)) {
		b := subjects[subject]
		if text := b.pooled().describeClosure(subject, uptime); text != "" {
			found = append(found, ops.Finding{Problem: text})
			continue
		}

		for _, p := range b.processes() {
			if text := b[p].describeClosure(subject, uptime); text != "" {
				found = append(found, ops.Finding{Problem: p.String() + ": " + text,
					Nodes: p.nodes()})
			}
		}
	}
	return found
}

// describeClosure returns the problem of a closed site, or "".
func (o outcomes) describeClosure(subject string, uptime time.Duration) string {
	closure := o.unserved().outage()
	pages := closure.maintenancePages()
	if pages == 0 || !closure.lasts(uptime) || o.outage().lasts(uptime) {
		return ""
	}

	unserved, all := closure.sum()
	text := fmt.Sprintf("%d of the last %d %s got its own 503 with Retry-After", pages, all,
		subject)
	if unserved > pages {
		text += fmt.Sprintf(", and %d have failed", unserved-pages)
	}
	return text
}

// errorWords has a word of the errors that each cause gives to Workers.
var errorWords = map[string]string{"disk": "disk", "hot-object": "overloaded",
	"quarantined": "quarantine", "short-of-cpu": "overloaded", "workers-budget": "memory",
	"workers-nodejs": "Node.js"}

// explainsFailingWorker wants a link to this Worker or its error. Otherwise the trouble of a
// neighbour would hide a dead site. A link that is missed only costs a second finding.
func explainsFailingWorker(cause, symptom ops.Finding) bool {
	if symptom.Advice == adviceOnProcess && !explainsProcess(cause, symptom) {
		return false
	}
	subject, failure, _ := strings.Cut(symptom.Problem, mostOften)
	events, worker, _ := strings.Cut(subject, ofWorker)
	worker, _, _ = strings.Cut(worker, " ")

	switch cause.Cause {
	case "no-majority":
		return true
	case "workers-secrets":
		return strings.Contains(cause.Problem, " of "+worker+" ") &&
			strings.Contains(failure, "secret")
	case "workers-broken":
		return strings.Contains(cause.Problem, " of "+worker+" ")
	case "dropped-alarm", "failing-work":
		_, class, ok := strings.Cut(events, alarmsOf)
		return ok && slices.ContainsFunc(cause.Objects,
			func(object string) bool { return classOf(object) == class })
	case "workers-queue": // not set-aside messages, which may be weeks older than the failures
		_, queue, ok := strings.Cut(events, batchesOf)
		return ok && slices.Contains(cause.Objects, binding.ClassQueue+"/"+queue)
	}
	word, known := errorWords[cause.Cause]
	return known && strings.Contains(failure, word)
}

func checkedWorkers(f *Facts) string {
	subjects, uncounted := workerOutcomes(f)
	if len(subjects) == 0 && !slices.ContainsFunc(f.Checkups,
		func(c Checkup) bool { return c.Workers != nil && c.Workers.Deployment > 0 }) {
		return ""
	}

	text := "the running Workers have had no recent event to judge them by"
	var events outcomes
	for _, b := range subjects {
		events = append(events, b.pooled()...)
	}
	if failed, all := events.sum(); all > 0 {
		text = fmt.Sprintf("%d of the last %d requests, runs, alarms and batches of Workers "+
			"have succeeded", all-failed, all)
	}
	if pages := events.maintenancePages(); pages > 0 {
		text += fmt.Sprintf(", %d of them with a maintenance page", pages)
	}
	if len(uncounted) > 0 {
		text += "; not checked on " + list(uncounted)
	}
	return coverage(f, text, func(c Checkup) bool { return len(c.Outcomes) > 0 })
}
