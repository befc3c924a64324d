package traffic

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/actor/js/program"
)

// Outcomes tell doctor whether a Worker works now. Counts cannot: they take a scanner's 404 for a
// success, keep no order within five minutes, and outlast the secret that repairs a version.

const (
	periodTime = 2 * time.Second
	// Only periods with events are kept, so those of a quiet site reach back further.
	maxPeriods  = 24
	outcomeLife = 24 * time.Hour
	maxErrors   = 8   // different texts in a period
	maxError    = 200 // bytes
)

// Outcomes are those of a running program's latest requests, or of its workflow's latest runs.
type Outcomes struct {
	Worker, Workflow string
	Periods          []Period // the oldest first
}

// Period has the events that ended within a few seconds.
type Period struct {
	Age               time.Duration // of the last one
	Succeeded, Failed int
	EndsWell          bool   // the last one has succeeded
	Error             string // the commonest
}

type period struct {
	first, last       time.Time
	succeeded, failed int
	endsWell          bool
	errors            map[string]int
	failedRun         string // the ID of the last one
}

// periods are those of one program, by workflow. Requests have the key "".
type periods map[string][]period

// NoteResponse notes how a request has ended. failure is the redacted error, if there is one.
//
// A status of 4xx counts neither way. As a success it would let a scanner hide a dead site.
func (m *Meter) NoteResponse(p *program.Program, at time.Time, status int, failure string) {
	if failure == "" && status >= http.StatusInternalServerError {
		failure = "status " + strconv.Itoa(status)
	}
	if failure != "" || status < http.StatusBadRequest {
		m.noteOutcome(p, "", "", at, failure)
	}
}

// NoteBrokenResponse turns a success that was noted at some time into a failure. A stream that has
// lasted stays a success: each failover breaks those.
func (m *Meter) NoteBrokenResponse(p *program.Program, noted time.Time, failure string) {
	if time.Since(noted) > periodTime {
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	all := m.outcomes[p][""]
	for i := range slices.Backward(all) {
		if x := &all[i]; !x.first.After(noted) && x.succeeded > 0 {
			x.succeeded--
			x.add(x.last, "", failure)
			return
		}
	}
}

// NoteRun notes how a workflow's run has ended. failure is the redacted error, or "".
func (m *Meter) NoteRun(p *program.Program, workflow, run, failure string) {
	m.noteOutcome(p, workflow, run, time.Now(), failure)
}

func (m *Meter) noteOutcome(p *program.Program, workflow, run string, at time.Time,
	failure string) {
	m.mu.Lock()
	defer m.mu.Unlock()

	kept := m.outcomes[p]
	if kept == nil { // the program was replaced, or is a preview
		return
	}

	all := kept[workflow]
	if run != "" && failure != "" &&
		slices.ContainsFunc(all, func(p period) bool { return p.failedRun == run }) {
		return // each pass of its rollbacks replays the failure
	}
	if len(all) == 0 || at.Sub(all[len(all)-1].first) >= periodTime {
		if len(all) == maxPeriods {
			all = slices.Delete(all, 0, 1)
		}
		all = append(all, period{first: at})
		kept[workflow] = all
	}
	all[len(all)-1].add(at, run, failure)
}

func (p *period) add(at time.Time, run, failure string) {
	p.last = at
	p.endsWell = failure == ""
	if p.endsWell {
		p.succeeded++
		return
	}

	p.failed++
	p.failedRun = run
	if p.errors == nil {
		p.errors = map[string]int{}
	}
	line, _, _ := strings.Cut(failure[:min(len(failure), maxError)], "\n")
	line = strings.ToValidUTF8(line, "")
	if len(p.errors) < maxErrors || p.errors[line] > 0 {
		p.errors[strings.Clone(line)]++
	}
}

func (p *period) commonestError() string {
	if p.failed == 0 {
		return ""
	}
	return slices.MaxFunc(slices.Sorted(maps.Keys(p.errors)),
		func(a, b string) int { return cmp.Compare(p.errors[a], p.errors[b]) })
}

// keepOutcomes forgets the outcomes of replaced programs, and of those that are bound to one.
// Otherwise a quiet site would count as failing long after its repair.
func (m *Meter) keepOutcomes(programs []*program.Program) {
	replaced := map[string]bool{}
	for p := range m.outcomes {
		if !slices.Contains(programs, p) {
			replaced[p.Worker] = true
		}
	}
	isReplaced := func(b binding.Binding) bool { return replaced[b.Target] }

	kept := map[*program.Program]periods{}
	for _, p := range programs {
		kept[p] = m.outcomes[p]
		if kept[p] == nil || slices.ContainsFunc(p.External, isReplaced) {
			kept[p] = periods{}
		}
	}
	m.outcomes = kept
}

// Outcomes returns those of the running programs, in no order.
func (m *Meter) Outcomes() (all []Outcomes) {
	m.mu.Lock()
	defer m.mu.Unlock()

	now := time.Now()
	for code, kept := range m.outcomes {
		for workflow, list := range kept {
			o := Outcomes{Worker: code.Worker, Workflow: workflow}
			for _, p := range list {
				if age := now.Sub(p.last); age < outcomeLife {
					o.Periods = append(o.Periods, Period{Age: age, Succeeded: p.succeeded,
						Failed: p.failed, EndsWell: p.endsWell, Error: p.commonestError()})
				}
			}
			if len(o.Periods) > 0 {
				all = append(all, o)
			}
		}
	}
	return all
}
