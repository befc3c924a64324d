package trigger

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Status is what an object last reported.
type Status struct {
	Key      string             // of the object
	Queue    *QueueStatus       // nil for cron triggers
	Failures map[string]Failure // by cron expression
	Held     bool
}

// QueueStatus describes the delivery of a queue. queue.ReadBacklog has what it stores.
type QueueStatus struct {
	Consumer        string    // a Worker; empty: none
	Due             time.Time // of the next message; zero: none
	LastError       string    // of the last batch
	DeadLetterError string    // why the last dead letters could not be moved
}

// Failure describes the failed runs of a cron trigger since its last success. It is stored.
type Failure struct {
	Since time.Time `json:"since"`
	Runs  int       `json:"runs"`
	Error string    `json:"error"`
}

// Report replaces the object's status. The caller must not change s afterwards.
func (r *Runner) Report(s *Status) {
	s.Key = r.state.ID().Key
	r.status.Store(s)
}

// ListStatus returns the status of the active objects, sorted by key.
func (p *Process) ListStatus() (all []Status) {
	for _, value := range p.runners.Range {
		r := value.(*Runner)
		if reported := r.status.Load(); reported != nil {
			s := *reported
			s.Held = r.host.Run().IsHeld()
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b Status) int { return cmp.Compare(a.Key, b.Key) })
	return all
}

const maxSummary = 300

// Summarize returns the start of an error's first line, or "" for nil.
func Summarize(err error) string {
	if err == nil {
		return ""
	}
	line, _, _ := strings.Cut(err.Error(), "\n")
	return strings.ToValidUTF8(line[:min(len(line), maxSummary)], "")
}
