package traffic

import (
	"cmp"
	"hash/crc32"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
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
	maxSources  = 3   // in a period; doctor asks for no more
)

// Outcomes are those of a running program's latest requests, or else of the runs of Workflow, the
// alarms of Class, the batches of Queue or the event Email.
type Outcomes struct {
	Worker, Workflow string // Worker is empty for EmailTaken
	Class, Queue     string
	Email            string
	Periods          []Period // the oldest first
}

// Period has the events that ended within a few seconds.
type Period struct {
	Age               time.Duration // of the last one
	Succeeded, Failed int
	EndsWell          bool     // the last one has succeeded
	Error             string   // the commonest
	Sources           []uint32 // hashes of the first few objects or messages that have failed
	Maintenance       int      // the successes that were maintenance pages
}

type period struct {
	first, last       time.Time
	succeeded, failed int
	maintenance       int
	endsWell          bool
	errors            map[string]int
	failedRun         string // the ID of the last one
	sources           []uint32
}

// subject has at most one field set. Requests have none.
type subject struct{ workflow, class, queue, email string }

// periods are those of one program.
type periods map[subject][]period

// NoteResponse notes how a request has ended. failure is the redacted error, if there is one.
//
// A status of 4xx counts neither way. As a success it would let a scanner hide a dead site. Assets,
// RPC calls and requests whose client leaves early are not noted at all.
func (m *Meter) NoteResponse(p *program.Program, at time.Time, status int, failure string) {
	if failure == "" && status >= http.StatusInternalServerError {
		failure = "status " + strconv.Itoa(status)
	}
	if failure != "" || status < http.StatusBadRequest {
		m.noteOutcome(p, subject{}, "", at, failure)
	}
}

// IsMaintenance reports whether a response of a Worker's code says that the site is closed on
// purpose (RFC 9110, section 15.6.4).
func IsMaintenance(status int, header http.Header) bool {
	return status == http.StatusServiceUnavailable && header.Get("Retry-After") != ""
}

// NoteMaintenance is NoteResponse for a maintenance page.
//
// The page counts as a success, because the code works. Otherwise nothing would outweigh the few
// failures of a restart while the site is closed.
func (m *Meter) NoteMaintenance(p *program.Program, at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if kept := m.outcomes[p]; kept != nil {
		last := kept.open(subject{}, at)
		last.add(at, "")
		last.maintenance++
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
	all := m.outcomes[p][subject{}]
	for i := range slices.Backward(all) {
		if x := &all[i]; !x.first.After(noted) && x.succeeded > x.maintenance {
			x.succeeded--
			x.add(x.last, failure)
			return
		}
	}
}

// NoteRun notes how a workflow's run has ended. failure is the redacted error, or "".
func (m *Meter) NoteRun(p *program.Program, workflow, run, failure string) {
	m.noteOutcome(p, subject{workflow: workflow}, run, time.Now(), failure)
}

// NoteAlarm is like NoteRun for an attempt at an object's alarm.
func (m *Meter) NoteAlarm(p *program.Program, class, key, failure string) {
	m.noteOutcome(p, subject{class: class}, key, time.Now(), failure)
}

// NoteBatch is like NoteRun for a queue's batch. first is the ID of its first message.
func (m *Meter) NoteBatch(p *program.Program, queue, first, failure string) {
	m.noteOutcome(p, subject{queue: queue}, first, time.Now(), failure)
}

func (m *Meter) noteOutcome(p *program.Program, s subject, source string, at time.Time,
	failure string) {
	m.mu.Lock()
	defer m.mu.Unlock()

	kept := m.outcomes[p]
	if kept == nil { // the program was replaced, or is a preview
		return
	}

	if s.workflow != "" && failure != "" &&
		slices.ContainsFunc(kept[s], func(p period) bool { return p.failedRun == source }) {
		return // each pass of its rollbacks replays the failure
	}

	last := kept.open(s, at)
	last.add(at, failure)
	switch {
	case failure == "":
	case s.workflow != "":
		last.failedRun = source
	case s != subject{}:
		last.addSource(source)
	}
}

func hashSource(source string) uint32 { return crc32.ChecksumIEEE([]byte(source)) }

// open returns the period for an event, and begins a new one if the last is over.
func (kept periods) open(s subject, at time.Time) *period {
	all := kept[s]
	if len(all) == 0 || at.Sub(all[len(all)-1].first) >= periodTime {
		if len(all) == maxPeriods {
			all = slices.Delete(all, 0, 1)
		}
		all = append(all, period{first: at})
		kept[s] = all
	}
	return &all[len(all)-1]
}

func (p *period) addSource(source string) {
	hash := hashSource(source)
	if len(p.sources) < maxSources && !slices.Contains(p.sources, hash) {
		p.sources = append(p.sources, hash)
	}
}

func (p *period) add(at time.Time, failure string) {
	p.last = at
	p.endsWell = failure == ""
	if p.endsWell {
		p.succeeded++
		return
	}

	p.failed++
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

// Outcomes returns those of the running programs and of the LMTP port, in no order.
func (m *Meter) Outcomes() (all []Outcomes) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for code, kept := range m.outcomes {
		all = append(all, kept.describe(code.Worker)...)
	}
	return append(all, m.lmtp.describe("")...)
}

func (kept periods) describe(worker string) (all []Outcomes) {
	now := time.Now()
	for s, list := range kept {
		o := Outcomes{Worker: worker, Workflow: s.workflow, Class: s.class, Queue: s.queue,
			Email: s.email}
		for _, p := range list {
			if age := now.Sub(p.last); age < outcomeLife {
				o.Periods = append(o.Periods, Period{Age: age, Succeeded: p.succeeded,
					Failed: p.failed, EndsWell: p.endsWell, Error: p.commonestError(),
					Sources: slices.Clone(p.sources), Maintenance: p.maintenance})
			}
		}
		if len(o.Periods) > 0 {
			all = append(all, o)
		}
	}
	return all
}
