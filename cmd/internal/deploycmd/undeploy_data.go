package deploycmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// undeployWithData removes a Worker with its data. Without yes it only lists that.
func undeployWithData(ctx context.Context, a *shell.App, s deploy.Sender, f *workerFlags,
	worker string, yes bool) (err error) {
	var r *plan.Removal
	result := new(deploy.Result)
	switch {
	case yes:
		r, result, err = deploy.Remove(ctx, s, worker, f.deployment())
	case f.preview:
		r, err = deploy.PlanPreviewRemoval(ctx, s, worker)
	default:
		r, err = deploy.PlanRemoval(ctx, s, worker)
	}
	if err != nil {
		return err
	}

	warnOfResult(a, result)
	if f.asJSON {
		return shell.WriteJSON(a.Out, map[string]any{"worker": worker, "number": result.Table,
			"without": orEmpty(result.Without), "removed": yes && !r.IsEmpty(),
			"workers": orEmpty(r.Workers), "secrets": orEmpty(r.Secrets),
			"classes": orEmpty(r.Classes), "stores": orEmpty(r.Stores), "kept": r.Kept,
			"email_addresses": orEmpty(slices.Sorted(maps.Keys(r.Email)))})
	}

	text := fmt.Sprintf("Removed %s (deployment %d):\n%s", worker, result.Table, removalText(a, r))
	if r.IsEmpty() {
		text = fmt.Sprintf("%s is not deployed, and no data is known to be its own.\n"+
			"Any store that it shared, that had data before, or that it left under an earlier "+
			"release stays.\n%s", worker, howToDelete(a))
	} else if !yes {
		text = "This would delete forever:\n" + removalText(a, r) +
			"Nothing was deleted; pass --yes.\n"
	}
	_, err = io.WriteString(a.Out, text)
	return err
}

func removalText(a *shell.App, r *plan.Removal) string {
	var b strings.Builder
	list := func(what string, names ...string) {
		for _, name := range names {
			fmt.Fprintf(&b, "  the %s %s\n", what, cli.OnLine(name))
		}
	}

	list("Worker", r.Workers...)
	list("secret", r.Secrets...)
	for _, class := range r.Classes {
		if binding.IsWorkflowClass(class) {
			list("runs of", class)
		} else {
			list("objects of", class)
		}
	}
	list("store", r.Stores...)
	for _, address := range slices.Sorted(maps.Keys(r.Email)) {
		list("email address", address+", whose mail then "+r.Email[address])
	}

	for _, store := range slices.Sorted(maps.Keys(r.Kept)) {
		fmt.Fprintf(&b, "%s stays: %s.\n", cli.OnLine(store), r.Kept[store])
	}
	if len(r.Kept) > 0 {
		b.WriteString(howToDelete(a))
	}
	return b.String()
}

func howToDelete(a *shell.App) string {
	return fmt.Sprintf("An admin can list stores with `%s objects RingfenceKV` (or RingfenceD1, "+
		"RingfenceR2, RingfenceQueue), and remove an unneeded one with `%[1]s delete CLASS/KEY`.\n",
		a.Name)
}
