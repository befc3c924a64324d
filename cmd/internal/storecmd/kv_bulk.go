package storecmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stores"
	"github.com/ringfence/ringfence/actor/stores/kv"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func newKVBulkPutCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "put FILE", Short: "Write the keys of a JSON file",
		Args: shell.Exactly(1),
		Long: `Write the keys of a file in Wrangler's format: [{"key": "a", "value": "b"}, …].
The whole file is checked first, so an invalid one changes nothing.`,
		Example: "  " + a.Name + " kv bulk put keys.json --binding SETTINGS"}
	t := addKVTarget(a, c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		return t.useNamespace("import "+args[0], func(ctx context.Context, namespace actor.Ref) error {
			im := &kvImport{a: a, path: args[0], namespace: namespace}
			if err := im.checkFile(ctx); err != nil {
				return fmt.Errorf("%w (nothing was written)", err)
			}
			if err := im.writeFile(ctx); err != nil {
				return fmt.Errorf("%w; at least %d of %d keys were written, so run the command again",
					err, im.written, im.total)
			}
			if im.expired > 0 {
				fmt.Fprintf(a.Err, "Skipped %s that had expired.\n", formatKeyCount(im.expired))
			}
			return t.reportChange(namespace, "Wrote "+formatKeyCount(im.written)+" to",
				map[string]any{"written": im.written, "expired": im.expired})
		})
	}
	return c
}

func formatKeyCount(n int) string {
	if n == 1 {
		return "1 key"
	}
	return fmt.Sprintf("%d keys", n)
}

// kvImport is one run of `kv bulk put`.
type kvImport struct {
	a                       *shell.App
	path                    string
	namespace               actor.Ref
	total, written, expired int
}

func (im *kvImport) checkFile(ctx context.Context) error {
	warnings, err := im.visitEntries("checking", func(kv.Entry) error {
		im.total++
		return context.Cause(ctx)
	})
	for _, warning := range warnings {
		fmt.Fprintf(im.a.Err, "Warning: %s, %s\n", im.path, warning)
	}
	return err
}

// writeFile sends one batch at a time, so the last item with a key wins, and the Worker's calls
// run in between.
func (im *kvImport) writeFile(ctx context.Context) error {
	var batch kv.Batch
	flush := func() error {
		err := stores.Change(ctx, im.namespace, "Put", batch.Entries, nil)
		if err == nil {
			im.written, batch = im.written+len(batch.Entries), kv.Batch{}
		}
		return err
	}
	now := time.Now().Unix()
	_, err := im.visitEntries("importing", func(e kv.Entry) (err error) {
		if e.HasExpired(now) {
			im.expired++
			return nil
		}
		for err == nil && !batch.Add(e) {
			err = flush()
		}
		return err
	})
	if err != nil || len(batch.Entries) == 0 {
		return err
	}
	return flush()
}

// visitEntries reads the file once, and shows its progress.
func (im *kvImport) visitEntries(verb string,
	visit func(kv.Entry) error) (warnings []string, _ error) {
	f, err := openText(im.path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	steps := im.a.ShowSteps(verb + " " + im.path)
	defer steps.Stop()
	r, shown := kv.NewBulkReader(f), f.Percent()
	for e, err := range r.ReadEntries() {
		if err == nil {
			err = visit(e)
		}
		if err != nil {
			return nil, err
		}
		if percent := f.Percent(); percent != shown {
			shown = percent
			steps.SetText("%s %s: %d %%", verb, im.path, percent)
		}
	}
	return r.Warnings, nil
}
