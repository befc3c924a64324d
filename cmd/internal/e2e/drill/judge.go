//go:build linux

package drill

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

const (
	// noticeTime is how long doctor may lag behind the truth, in either direction.
	noticeTime = 3 * time.Minute
	// healTime is how long a step may take to heal, with all advice.
	healTime = 8 * time.Minute
	// restTime is how long a finding must last before the operator acts on it.
	restTime = 6 * time.Second
	// repeatTime is how long the operator waits before following the same advice again.
	repeatTime = 30 * time.Second
)

// streak measures how long a condition has held without a break.
type streak struct{ since time.Time }

func (s *streak) update(holds bool) time.Duration {
	if !holds {
		s.since = time.Time{}
		return 0
	}
	if s.since.IsZero() {
		s.since = time.Now()
	}
	return time.Since(s.since)
}

// judge compares doctor with the drill's own checks, until both find nothing.
type judge struct {
	*world
	outage error // by the drill's own checks
	report ops.Health

	unnoticed, falseAlarm, symptomless, calm streak

	useless map[*machine]time.Time // since when each passes /readyz?serving, and reaches nothing

	hasSymptom bool
	due        map[string]time.Time // when the operator acts on each current finding
	lastAction time.Time
	lastState  string
}

// settle plays the platform and the operator until the cluster is healthy, and doctor says so.
func (w *world) settle() {
	began := time.Now()
	j := &judge{world: w, lastAction: began}
	for {
		j.observe()
		j.compare()
		if j.isHealed() {
			break
		}
		if time.Since(began) > healTime {
			w.failf("the advice does not heal the cluster: %v\ndoctor: %+v", j.outage,
				j.report.Findings)
		}

		j.act()
		time.Sleep(roundPause)
	}

	for _, m := range w.oldSite {
		w.erase(m)
	}
	w.oldSite = nil
}

func (j *judge) observe() {
	j.supervise()
	j.checkCopies()
	j.outage = j.checkService(j.lastAction)
	j.checkServing()

	failing := j.failingMachines()
	j.report = j.doctor()
	if j.report.OK {
		j.checkWorker(failing)
	}

	var causes []string
	for _, f := range j.report.Findings {
		causes = append(causes, f.Cause)
	}
	// A doctor that reaches no node fails without any check of causes too.
	j.hasSymptom = len(j.report.Symptoms) > 0 || slices.Contains(causes, noReport)

	state := fmt.Sprintf("findings %v, symptoms %v, outage %v", causes, j.report.Symptoms,
		j.outage != nil)
	if state != j.lastState {
		j.logf("%s: %.200q", state, fmt.Sprint(j.outage))
	}
	j.lastState = state
}

func (j *judge) isWell() bool { return j.outage == nil && !j.hasHiddenFault() }

func (j *judge) lacksSymptom() bool {
	return j.outage != nil && !j.isMixed() && !j.hasSymptom
}

func (j *judge) compare() {
	if j.unnoticed.update(j.report.OK && j.outage != nil) > noticeTime {
		j.failf("doctor exits with 0, but: %v", j.outage)
	}
	if j.falseAlarm.update(!j.report.OK && j.isWell()) > noticeTime {
		j.failf("all is well, but doctor finds: %+v", j.report.Findings)
	}
	if j.symptomless.update(j.lacksSymptom()) > noticeTime {
		j.failf("doctor has no symptom for: %v\nit finds: %+v", j.outage, j.report.Findings)
	}
}

// isHealed wants two good observations in a row, because one may precede the effect of a draw.
func (j *judge) isHealed() bool {
	return j.calm.update(j.report.OK && j.outage == nil && !j.needsRepair()) >= roundPause &&
		j.isScrubbed()
}

// isScrubbed reports whether the nodes have had their chance to find the step's damage.
func (j *judge) isScrubbed() bool {
	count := 0
	for _, at := range j.report.Scrubbed {
		if at.After(j.damagedAt) {
			count++
		}
	}
	return j.damagedAt.IsZero() || count == len(j.machines)
}

func (j *judge) act() {
	findings := j.lastingFindings()
	if j.isWell() || j.isPatient && j.lacksSymptom() {
		return
	}

	for _, m := range j.where((*machine).hasGivenUp) {
		if j.followLastError(m) {
			j.lastAction = time.Now()
			return
		}
	}
	for _, f := range findings {
		if j.follow(f.Advice, &subject{finding: f}) {
			j.lastAction = time.Now()
			j.due[findingKey(f)] = time.Now().Add(repeatTime)
			return
		}
	}

	// The cluster no longer counts on the machines that are away or strangers. Now they return.
	if j.report.OK && j.outage == nil && time.Since(j.lastAction) > restTime {
		for _, m := range j.where(func(m *machine) bool { return m.isAway }) {
			j.logf("%v returns", m)
			j.start(m)
		}
		joinStrangers(j, nil)

		// A node that starts on a full disk may free enough by itself.
		each(j.where(func(m *machine) bool { return m.isFull && j.hasRoom(m) }), j.free)
	}
}

func (j *judge) followLastError(m *machine) bool {
	hasReason := m.Number > j.madeBefore || m.isHarmed || m.isFull || j.wasMixed ||
		j.isMajorityHarmed()
	if !hasReason && j.report.OK {
		j.failf("doctor exits with 0, but %v, whose disk is intact, exits at each start: %s", m,
			m.lastError())
	}
	return j.follow(m.lastError(), &subject{exited: m})
}

func findingKey(f ops.Finding) string { return fmt.Sprint(f.Cause, f.Nodes) }

// lastingFindings returns the findings on which the operator acts now.
func (j *judge) lastingFindings() (lasting []ops.Finding) {
	due := map[string]time.Time{}
	for _, f := range j.report.Findings {
		at, isKnown := j.due[findingKey(f)]
		if !isKnown {
			at = time.Now().Add(restTime)
		}
		due[findingKey(f)] = at
		if time.Now().After(at) {
			lasting = append(lasting, f)
		}
	}
	j.due = due
	return lasting
}
