package deploycmd

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/compat"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy"
)

// rehearse runs the plan of each deployment without a cluster. A real deployment gets its warnings
// from the cluster.
func rehearse(a *shell.App, parts []*part, dryRun bool) error {
	var r deploy.Rehearsal
	for _, p := range parts {
		warnings, err := r.Deploy(p.Upload, p.options)
		if err != nil {
			return err
		}
		if dryRun {
			p.warn(a, warnings)
		}
	}
	return nil
}

// dryRunReport is the JSON of a dry run.
type dryRunReport struct {
	Worker  string         `json:"worker"`
	Engine  program.Engine `json:"engine"`
	Loaded  bool           `json:"loaded"` // false without Node.js
	Bytes   int            `json:"bytes"`
	Assets  int            `json:"assets"`
	Exports []string       `json:"exports"`
	Missing []string       `json:"missing"`

	Unsupported []hook.Use `json:"unsupported"`
	// DateChanges has the effect of the date and flags, by the flag that undoes it. It compares
	// with a version without a date, which few projects replace, so the text leaves it out.
	DateChanges map[string]string `json:"date_changes"`
	Stores      map[string]string `json:"stores"`
	Workflows   map[string]string `json:"workflows"` // their classes, by their names
	Auxiliary   []dryRunReport    `json:"auxiliary,omitempty"`
}

func newDryRunReport(p *part) dryRunReport {
	u := p.Upload
	r := dryRunReport{Worker: u.Worker, Bytes: len(u.Code), Exports: orEmpty(u.Exports.Classes),
		Missing: orEmpty(binding.DescribeLacks(p.Lacks)), Unsupported: orEmpty(p.uses),
		DateChanges: map[string]string{}, Stores: binding.MapStores(u.External)}
	r.Engine, r.Loaded = cmp.Or(u.Engine, program.QuickJS), p.NoV8 == nil
	r.Workflows = binding.MapWorkflows(u.External)
	if u.Assets != nil {
		r.Assets = len(u.Assets.Files)
	}
	for _, c := range u.Compat.ListChanges(compat.Settings{}) {
		r.DateChanges[c.Undo] = c.Effect
	}
	return r
}

func writeDryRun(a *shell.App, parts []*part, asJSON bool) error {
	var reports []dryRunReport
	for _, p := range parts {
		reports = append(reports, newDryRunReport(p))
	}
	if asJSON {
		entry, auxiliary := nestReports(parts, reports)
		entry.Auxiliary = auxiliary
		return shell.WriteJSON(a.Out, entry)
	}
	var b strings.Builder
	for _, r := range reports {
		WriteStores(&b, r.Stores, nil)
		WriteWorkflows(&b, r.Workflows, nil)
		if n := len(r.Unsupported); n > 0 {
			fmt.Fprintf(&b, "%s may fail at run time: it uses unsupported features in %s.\n",
				r.Worker, shell.Plural(n, "place"))
		}
		outcome := "loads"
		if !r.Loaded {
			outcome = "is bundled for V8"
		} else if r.Engine == program.V8 {
			outcome = "loads on V8"
		}
		fmt.Fprintf(&b, "%s %s: its bundle has %s, and it has %s.\n", r.Worker, outcome,
			shell.Plural(r.Bytes, "byte"), shell.Plural(r.Assets, "asset"))
	}
	_, err := io.WriteString(a.Out, strings.TrimSuffix(b.String(), "\n")+" Nothing is deployed.\n")
	return err
}
