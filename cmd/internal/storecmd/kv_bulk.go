package storecmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/kv"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func newKVBulkPutCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "put FILE", Short: "Write the keys of a JSON file",
		Args: shell.Exactly(1),
		Long: `Write the keys of a file in Wrangler's format: [{"key": "a", "value": "b"}, …].
"kv bulk dump" writes such a file. It may be compressed with gzip.

The whole file is checked first, so an invalid one changes nothing. Keys that have
expired or are already equal are skipped, so a second run finishes an interrupted one.`,
		Example: "  " + a.Name + " kv bulk put keys.json --binding SETTINGS"}
	t := addKVTarget(a, c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		return t.useNamespace("import "+args[0], func(ctx context.Context, to actor.Ref) error {
			im := &kvImport{file: kvFile{a, args[0], (*kv.BulkReader).ReadEntries}, namespace: to}
			total, err := im.file.countItems(ctx)
			if err != nil {
				return fmt.Errorf("%w (nothing was written)", err)
			}
			if err := im.writeFile(ctx); err != nil {
				return fmt.Errorf("%w; at least %d of %d keys were written, "+
					"so run the command again", err, im.written, total)
			}
			if im.expired > 0 {
				fmt.Fprintf(a.Err, "Skipped %s that had expired.\n", formatKeyCount(im.expired))
			}
			if im.equal > 0 {
				fmt.Fprintf(a.Err, "The namespace already had %d of the keys.\n", im.equal)
			}
			return t.reportChange(to, "Wrote "+formatKeyCount(im.written)+" to",
				map[string]any{"written": im.written, "expired": im.expired, "unchanged": im.equal})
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
	file                    kvFile
	namespace               actor.Ref
	written, equal, expired int // written includes equal
}

// writeFile sends one batch at a time, so the last item with a key wins, and the Worker's calls
// run in between.
func (im *kvImport) writeFile(ctx context.Context) error {
	var batch kv.Batch
	flush := func() error {
		err := im.writeBatch(ctx, batch.Entries)
		batch = kv.Batch{}
		return err
	}
	_, err := im.file.visitItems("importing", func(e kv.Entry) error {
		if e.HasExpired(time.Now().Unix()) {
			im.expired++
			return nil
		}
		for !batch.Add(e) {
			if err := flush(); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return flush()
}

// writeBatch writes the entries that differ from the namespace's.
func (im *kvImport) writeBatch(ctx context.Context, entries []kv.Entry) error {
	var keys []string
	var changed []kv.Entry
	for _, e := range entries {
		keys = append(keys, e.Key)
	}
	rest, isChanged := entries, map[string]bool{}
	err := visitKVValues(ctx, calledKV{im.namespace}, keys, func(_ string, old *kv.Entry) error {
		e := rest[0]
		rest = rest[1:]
		// After an earlier item with the same key, old is out of date.
		if isChanged[e.Key] || old == nil || e.TTL != 0 || e.Expiration != old.Expiration ||
			e.Metadata != old.Metadata || !bytes.Equal(e.Value, old.Value) {
			isChanged[e.Key], changed = true, append(changed, e)
		}
		return nil
	})
	// The comparison only saves work. A damaged value, which cannot be read, needs the write most.
	if err != nil && !isRefusal(err) && !errors.Is(err, actor.ErrForbidden) {
		return err
	}
	if changed = append(changed, rest...); len(changed) > 0 {
		if err := stores.Change(ctx, im.namespace, "Put", changed, nil); err != nil {
			return err
		}
	}
	im.written, im.equal = im.written+len(entries), im.equal+len(entries)-len(changed)
	return nil
}

func newKVBulkDeleteCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "delete FILE", Short: "Delete the keys of a JSON file",
		Args: shell.Exactly(1),
		Long: `Delete the keys that a file names: ["a", "b"], or the output of "kv key list" or
"kv bulk dump". The whole file is checked first, so an invalid one changes nothing.`,
		Example: "  " + a.Name + " kv bulk delete keys.json --binding SETTINGS --force"}
	t := addKVTarget(a, c)
	force := c.Flags().BoolP("force", "f", false, "do not ask for confirmation")
	c.Flags().BoolVarP(force, "yes", "y", false, "the same as --force")
	c.RunE = func(_ *cobra.Command, args []string) error {
		return t.useNamespace("delete the keys of "+args[0],
			func(ctx context.Context, namespace actor.Ref) error {
				file := kvFile{a, args[0], (*kv.BulkReader).ReadKeys}
				total, err := file.countItems(ctx)
				if err != nil {
					return fmt.Errorf("%w (nothing was deleted)", err)
				}
				if !*force && total > 0 {
					question := fmt.Sprintf("Delete %s from %v?", formatKeyCount(total),
						namespace.ID())
					if err := shell.Confirm(c, question, "nothing was deleted"); err != nil {
						return err
					}
				}
				deleted, err := deleteKVKeys(ctx, namespace, file)
				if err != nil {
					return fmt.Errorf("%w; at least %d of %d keys were deleted, "+
						"so run the command again", err, deleted, total)
				}
				return t.reportChange(namespace, "Deleted "+formatKeyCount(deleted)+" from",
					map[string]any{"deleted": deleted})
			})
	}
	return c
}

// deleteKVKeys returns the number of keys that are now absent, whether they existed or not.
func deleteKVKeys(ctx context.Context, namespace actor.Ref, file kvFile) (deleted int, _ error) {
	err := file.visitGroups("deleting the keys of", func(keys []string) error {
		err := stores.Change(ctx, namespace, "Delete", keys, nil)
		if err == nil {
			deleted += len(keys)
		}
		return err
	})
	return deleted, err
}
