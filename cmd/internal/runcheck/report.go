package runcheck

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

// Report is the result of Check, and the output of "runs check --json".
type Report struct {
	Checked  int       `json:"checked"`
	Skipped  int       `json:"skipped"` // runs that have ended, or have not started
	Broken   []Finding `json:"broken"`
	Stuck    []Finding `json:"stuck,omitempty"`    // already, and this build does not free them
	Warnings []Finding `json:"warnings,omitempty"` // fields that runs would continue without
	Unread   []string  `json:"unread,omitempty"`   // objects and shards, with the reason
}

// Finding is what a replay has found in one run.
type Finding struct {
	Object  string `json:"object"`
	Version int    `json:"version"` // of the code that started the run
	Step    string `json:"step"`    // where the replay has ended
	Reason  string `json:"reason"`
}

// Err says why the build should not be released, or returns nil.
func (r *Report) Err() error {
	switch {
	case len(r.Broken) > 0:
		return fmt.Errorf("this build would break %d of the stored runs", len(r.Broken))
	case len(r.Unread) > 0:
		return errors.New("cannot check all runs: some could not be read; see doctor, and retry")
	}
	return nil
}

// Format returns the report for people. Runs with the same finding are listed together.
func (r *Report) Format() string {
	var b strings.Builder
	writeFindings(&b, "warning", r.Warnings)
	writeFindings(&b, "already stuck", r.Stuck)
	writeFindings(&b, "would break", r.Broken)
	for _, text := range r.Unread {
		fmt.Fprintf(&b, "cannot read %s\n", cli.OnLine(text))
	}
	fmt.Fprintf(&b, "%d checked: %d would break, %d already stuck; %d ended or not started\n",
		r.Checked, len(r.Broken), len(r.Stuck), r.Skipped)
	return b.String()
}

func writeFindings(b *strings.Builder, verdict string, all []Finding) {
	var headings []string
	objects := map[string][]string{}
	for _, f := range all {
		heading := verdict
		if f.Step != "" {
			heading += fmt.Sprintf(" at step %q", f.Step)
		}
		if heading += ": " + f.Reason; objects[heading] == nil {
			headings = append(headings, heading)
		}
		objects[heading] = append(objects[heading], cli.OnLine(f.Object))
	}
	for _, heading := range headings {
		fmt.Fprintf(b, "%s\n  %s\n\n", cli.OnLine(heading), strings.Join(objects[heading], "\n  "))
	}
}
