package deploycmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy"
)

// A part is one Worker of a project: its entry Worker, or one of Vite's auxiliaryWorkers.
type part struct {
	*hook.Built
	project hook.Project
	uses    []hook.Use
	options deploy.Options
}

// warn prints warnings. Those of an auxiliary Worker begin with its name.
func (p *part) warn(a *shell.App, warnings []string) {
	for _, text := range warnings {
		if p.options.Auxiliary && p.Outline != nil {
			text = p.Outline.Worker + ": " + text
		}
		printWarnings(a, []string{text})
	}
}

// buildParts builds and checks the Workers of a project, and returns them in the order of their
// deployment.
func buildParts(ctx context.Context, a *shell.App, f *deployFlags) ([]*part, error) {
	entry, err := buildPart(ctx, a, f, f.project)
	if err != nil {
		return nil, err
	}
	parts := []*part{entry}
	for _, file := range entry.Outline.Auxiliary {
		which := f.project
		which.Config, which.Auxiliary = file, true
		which.Entry = &f.project
		p, err := buildPart(ctx, a, f, which)
		if err != nil {
			return nil, err
		}
		if name := p.Upload.Worker; slices.Contains(listNames(parts), name) {
			return nil, fmt.Errorf("cannot deploy the project: two of its Workers have the name "+
				"%s; give each its own", name)
		}
		parts = append(parts, p)
	}
	parts = orderParts(append(parts[1:], entry))
	for i, p := range parts {
		p.options.Together, p.options.Following = len(parts) > 1, listNames(parts[i+1:])
	}
	return parts, nil
}

func buildPart(ctx context.Context, a *shell.App, f *deployFlags,
	which hook.Project) (*part, error) {
	built, err := hook.Workers.Build(ctx, which, nil)
	p := &part{Built: built, project: which, options: f.options}
	if which.Auxiliary {
		p.options.Auxiliary, p.options.Hosts, p.options.Routes = true, nil, false
		p.options.EmailAddresses = nil
		p.options.TakeEmailFrom = ""
	}
	var warnings []string
	p.uses, warnings = FindUnsupported(ctx, built, f.dryRun)
	p.warn(a, slices.Concat(built.Warnings, warnings))
	return p, checkBuilt(ctx, a, p, err, f)
}

func listNames(parts []*part) (names []string) {
	for _, p := range parts {
		names = append(names, p.Upload.Worker)
	}
	return names
}

// orderParts puts each Worker after those that it binds, so that new code finds what it calls.
// Where Workers bind each other, bindings to classes count first, and then the given order.
func orderParts(rest []*part) (ordered []*part) {
	rest = slices.Clone(rest)
	for len(rest) > 0 {
		// One that reaches the fewest binds none, or only those that also reach it.
		first := slices.MinFunc(rest, func(p, q *part) int {
			return cmp.Or(
				countReached(p, rest, binding.Object, binding.Service, binding.Workflow)-
					countReached(q, rest, binding.Object, binding.Service, binding.Workflow),
				countReached(p, rest, binding.Object)-countReached(q, rest, binding.Object))
		})
		ordered = append(ordered, first)
		rest = slices.DeleteFunc(rest, func(p *part) bool { return p == first })
	}
	return ordered
}

// countReached counts p, and the parts that chains of bindings of some kinds lead to from it.
func countReached(p *part, all []*part, kinds ...binding.Kind) int {
	reached, names := []*part{p}, listNames(all)
	for i := 0; i < len(reached); i++ {
		for _, b := range reached[i].Upload.External {
			at := slices.Index(names, b.FindWorker())
			if at >= 0 && slices.Contains(kinds, b.Kind) && !slices.Contains(reached, all[at]) {
				reached = append(reached, all[at])
			}
		}
	}
	return len(reached)
}

// explainHalfWay adds to the error of parts[failed] which Workers have changed.
func explainHalfWay(err error, parts []*part, failed int) error {
	if failed == 0 {
		return err
	}
	return fmt.Errorf("%w; the new code of %s is live already, so deploy again, or undo that with "+
		"rollback --name", err, strings.Join(listNames(parts[:failed]), ", "))
}

// nestReports returns the JSON of the entry Worker, with that of the others in its field auxiliary.
func nestReports[T any](parts []*part, reports []T) (entry T, auxiliary []T) {
	i := slices.IndexFunc(parts, func(p *part) bool { return !p.options.Auxiliary })
	return reports[i], slices.Concat(reports[:i], reports[i+1:])
}
