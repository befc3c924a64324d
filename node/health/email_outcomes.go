package health

import (
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

// Email is judged by its outcomes for each Worker, as requests are. Two things differ. Messages are
// rare, so an outage counts at once, and one success can end it. And a mail server repeats a
// deferred message for days, so a single message can cause any number of failures.

const (
	// Without further failures, a report ends after emailLife.
	emailLife = 10 * time.Minute
	// retryLife replaces it while deferred mail is waiting. Postfix pauses for up to 72 minutes.
	retryLife = 90 * time.Minute
)

// A direction is that of outgoing or of incoming email.
type direction struct {
	trouble  string            // begins a finding
	subjects map[string]string // by event; the Worker's name follows
	life     time.Duration     // of a report about all processes together
}

var (
	sending = direction{trouble: "Workers cannot send email: ", life: emailLife,
		subjects: map[string]string{ops.EmailSent: "messages from the Worker "}}
	receiving = direction{trouble: "incoming email is deferred: ", life: retryLife,
		subjects: map[string]string{ops.EmailReceived: "deliveries to the Worker ",
			ops.EmailTaken: "deliveries at --lmtp"}}
)

// emailOutcomes returns the outcomes of some events, by their subject with the Worker's name.
func emailOutcomes(reports map[process]ops.ProcessOutcomes,
	subjects map[string]string) map[string]byProcess {
	all := map[string]byProcess{}
	for p, report := range reports {
		for _, e := range report.Email {
			subject, ok := subjects[e.Event]
			if !ok {
				continue
			}

			subject += e.Worker
			if all[subject] == nil {
				all[subject] = byProcess{}
			}
			all[subject][p] = append(all[subject][p], e.Periods...).sorted()
		}
	}
	return all
}

// findOutages judges all processes together, or else each alone. Alone, a process has no retry to
// wait for: another one has succeeded, and may have taken the message.
func (d direction) findOutages(f *Facts) (found []ops.Finding) {
	subjects := emailOutcomes(processOutcomes(f), d.subjects)
	for _, subject := range slices.Sorted(maps.Keys(subjects)) {
		b := subjects[subject]
		if o := b.pooled().emailOutage(d.life, shortestUptime(f)); o != nil {
			places, ids := b.blame(o[len(o)-1].Age)
			found = append(found,
				ops.Finding{Problem: d.trouble + o.describe(subject, places), Nodes: ids})
			continue
		}

		for _, p := range b.processes() {
			if o := b[p].emailOutage(emailLife, forever); o != nil && !b.wasShared(o) {
				found = append(found, ops.Finding{Nodes: p.nodes(),
					Problem: d.trouble + o.describe(subject, []string{p.String()})})
			}
		}
	}
	return found
}

// emailOutage returns the outage that is worth a finding, or nil. For uptime, see lasts.
func (o outcomes) emailOutage(life, uptime time.Duration) outcomes {
	outage := o.outage()
	if failed, all := outage.sum(); 2*failed <= all || o.isPoisoned(outage) {
		return nil
	}

	last := outage.lastFailure()
	switch {
	case outage[0].EndsWell && last >= failingFor: // repaired
		return nil
	case !outage[0].EndsWell && last < min(life, uptime), outage.isFailure(uptime):
		return outage
	}
	return nil
}

// isPoisoned reports whether an outage has only the retries of very few messages, which had failed
// before the last success. The handler then works for other mail. Until such a success, nothing
// tells them from the only messages of a quiet site whose handler is broken.
func (o outcomes) isPoisoned(outage outcomes) bool {
	success := slices.IndexFunc(o, func(p ops.OutcomePeriod) bool { return p.Succeeded > 0 })
	if success < 0 || !outage.isIsolated() {
		return false
	}

	before := o[success:]
	if !before[0].EndsWell {
		before = before[1:]
	}
	isNew := func(source uint32) bool {
		return !slices.ContainsFunc(before,
			func(p ops.OutcomePeriod) bool { return slices.Contains(p.Sources, source) })
	}
	return !slices.ContainsFunc(outage,
		func(p ops.OutcomePeriod) bool { return slices.ContainsFunc(p.Sources, isNew) })
}
