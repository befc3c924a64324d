package storecmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/kv"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func newKVPutCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "put KEY [VALUE]", Short: "Write a key",
		Example: "  " + a.Name + " kv key put theme dark --binding SETTINGS"}
	t, f := addKVTarget(a, c), c.Flags()
	var e kv.Entry
	path := f.String("path", "", "read the value from this `file`")
	f.Int64Var(&e.TTL, "ttl", 0, "expire the key after this many `seconds`")
	f.Int64Var(&e.Expiration, "expiration", 0, "expire the key at this Unix time, in `seconds`")
	metadata := f.String("metadata", "", "`JSON` to store with the key")
	c.RunE = func(_ *cobra.Command, args []string) (err error) {
		switch {
		case f.Changed("ttl") && f.Changed("expiration"):
			return shell.Usagef(c, "give either --ttl or --expiration")
		case f.Changed("ttl") && e.TTL < kv.MinTTL,
			f.Changed("expiration") && e.Expiration < time.Now().Unix()+kv.MinTTL:
			return shell.Usagef(c, "the key must expire at least %d seconds from now", kv.MinTTL)
		case len(args) == 2 && *path == "":
			e.Value = []byte(args[1])
		case len(args) == 1 && *path != "":
			if e.Value, err = readKVValue(*path); err != nil {
				return fmt.Errorf("cannot read the value: %w", err)
			}
		default:
			return shell.Usagef(c, "give a key, and either a value or --path")
		}
		e.Key, e.Metadata = args[0], kv.CompactMetadata([]byte(*metadata))
		return t.useNamespace("write the key", func(ctx context.Context, namespace actor.Ref) error {
			if err := stores.Change(ctx, namespace, "Put", []kv.Entry{e}, nil); err != nil {
				return err
			}
			return t.reportChange(namespace, fmt.Sprintf("Wrote %q to", e.Key),
				map[string]any{"key": e.Key})
		})
	}
	return c
}

func readKVValue(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	value, err := io.ReadAll(io.LimitReader(f, kv.MaxValue+1))
	if len(value) > kv.MaxValue {
		return nil, fmt.Errorf("%s exceeds %d MiB; store it in R2", path, kv.MaxValue>>20)
	}
	return value, err
}

func newKVDeleteCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "delete KEY", Short: "Delete a key", Args: shell.Exactly(1),
		Example: "  " + a.Name + " kv key delete theme --binding SETTINGS"}
	t := addKVTarget(a, c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		return t.useNamespace("delete the key", func(ctx context.Context, namespace actor.Ref) error {
			if err := stores.Change(ctx, namespace, "Delete", args, nil); err != nil {
				return err
			}
			return t.reportChange(namespace, fmt.Sprintf("Deleted %q from", args[0]),
				map[string]any{"key": args[0]})
		})
	}
	return c
}
