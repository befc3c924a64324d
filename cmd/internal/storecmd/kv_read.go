package storecmd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores/kv"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func newKVGetCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "get KEY", Short: "Print a key's value", Args: shell.Exactly(1),
		Long: `Print a key's value. A pipe or a file gets its exact bytes. On a terminal,
control characters are escaped.`,
		Example: "  " + a.Name + " kv key get theme --binding SETTINGS"}
	t := addKVTarget(a, c)
	asText := c.Flags().Bool("text", false, "print the value as a line of text, not as raw bytes")
	c.RunE = func(_ *cobra.Command, args []string) error {
		if *asText && t.JSON {
			return shell.Usagef(c, "give either --text or --json")
		}
		return t.useNamespace("read the key", func(ctx context.Context, namespace actor.Ref) error {
			entries, err := t.reader.readKeys(ctx, args)
			switch {
			case err != nil:
			case entries[0] == nil:
				err = fmt.Errorf("%q was not found in %v; `%s kv key list` shows its keys", args[0],
					namespace.ID(), a.Name)
			case t.JSON:
				err = shell.WriteJSON(a.Out, makeBulkItem(args[0], entries[0]))
			case *asText:
				_, err = fmt.Fprintln(a.Out, strings.ToValidUTF8(string(entries[0].Value),
					"\uFFFD"))
			default:
				_, err = openRawOutput(a).Write(entries[0].Value)
			}
			return err
		})
	}
	return c
}

// makeBulkItem returns an entry in the form that `kv bulk put` reads.
func makeBulkItem(key string, e *kv.Entry) map[string]any {
	item := map[string]any{"key": key, "value": string(e.Value)}
	if !utf8.Valid(e.Value) {
		item["value"], item["base64"] = e.Value, true
	}
	if e.Expiration != 0 {
		item["expiration"] = e.Expiration
	}
	if e.Metadata != "" {
		item["metadata"] = json.RawMessage(e.Metadata)
	}
	return item
}

func newKVListCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List keys as JSON", Args: shell.Exactly(0),
		Example: "  " + a.Name + " kv key list --prefix user/ --binding SETTINGS"}
	t := addKVTarget(a, c)
	prefix := c.Flags().String("prefix", "", "list only the keys that begin with this `text`")
	c.RunE = func(*cobra.Command, []string) error {
		return t.useNamespace("list the keys", func(ctx context.Context, _ actor.Ref) error {
			return writeKVKeys(ctx, a.Out, t.reader, *prefix)
		})
	}
	return c
}

type listedKVKey struct {
	Name       string          `json:"name"`
	Expiration int64           `json:"expiration,omitempty"`
	Metadata   json.RawMessage `json:"metadata,omitempty"`
}

// writeKVKeys prints one JSON array as Wrangler does.
func writeKVKeys(ctx context.Context, out io.Writer, r kvReader, prefix string) error {
	list := newJSONList(out, "[]")
	err := r.visitKeys(ctx, prefix, func(k kv.Key) error {
		return list.addIndented(listedKVKey{k.Name, k.Expiration, []byte(k.Metadata)})
	})
	return list.finish(err)
}
