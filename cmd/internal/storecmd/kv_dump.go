package storecmd

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores/kv"
	"github.com/ringfence/ringfence/cmd/internal/backupcmd/exportfile"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func newKVBulkDumpCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "dump", Aliases: []string{"export"},
		Short: "Export all keys as a file for kv bulk put", Args: shell.Exactly(0),
		Long: `Export the keys with their values, metadata and expiry times, in the format that
"kv bulk put" reads here and in Wrangler.

Only a complete dump replaces the file of --output. A key that is written meanwhile
has its old or its new value.`,
		Example: "  " + a.Name + " kv bulk dump --binding SETTINGS --output keys.json"}
	t := addKVTarget(a, c)
	prefix := c.Flags().String("prefix", "", "dump only the keys that begin with this `text`")
	output := c.Flags().StringP("output", "o", "",
		"write to this `file`, not to standard output; compressed if the name ends in .gz")
	c.RunE = func(*cobra.Command, []string) error {
		return t.useNamespace("dump the keys", func(ctx context.Context, from actor.Ref) error {
			dump := func(out io.Writer, withProgress bool) (int, error) {
				show, stop := showProgress(a, withProgress, "dumping")
				defer stop()
				return writeKVDump(ctx, out, t.reader, *prefix, show)
			}
			if *output == "" || *output == "-" {
				_, err := dump(a.Out, !printsToTerminal(a))
				return err
			}
			file, err := exportfile.Create(*output)
			if err != nil {
				return err
			}
			defer file.Discard()
			count, err := dump(file, true)
			if err == nil {
				_, err = file.Keep("")
			}
			if err != nil {
				return err
			}
			return t.reportChange(from, "Dumped "+formatKeyCount(count)+" from",
				map[string]any{"dumped": count, "file": *output})
		})
	}
	return c
}

// writeKVDump writes one entry to a line, and returns their number.
func writeKVDump(ctx context.Context, out io.Writer, r kvReader, prefix string,
	show func(string, ...any)) (int, error) {
	list, size := newJSONList(out, "[]"), int64(0)
	err := r.visitEntries(ctx, prefix, func(e kv.Entry) error {
		list.beginItem()
		size += int64(len(e.Value))
		show("dumping: %s, %s", formatKeyCount(list.count), shell.Size(size))
		_ = list.writeText(`{"key": `) // the last write returns the error
		_ = list.writeValue(e.Key, "")
		_ = list.writeText(", ")
		writeKVValue(list, e.Value)
		if e.Expiration != 0 {
			_ = list.writeText(fmt.Sprintf(`, "expiration": %d`, e.Expiration))
		}
		if e.Metadata != "" {
			_ = list.writeText(`, "metadata": ` + kv.CompactMetadata([]byte(e.Metadata)))
		}
		return list.writeText("}")
	})
	return list.count, list.finish(err)
}

// writeKVValue writes the fields "value" and "base64". Control characters count as binary, because
// each would take six bytes in JSON. The list's next write returns any error.
func writeKVValue(list *jsonList, value []byte) {
	_ = list.writeText(`"value": `)
	isBinary := func(r rune) bool {
		return r < ' ' && r != '\n' && r != '\r' && r != '\t' || r == 0x7f
	}
	if utf8.Valid(value) && !bytes.ContainsFunc(value, isBinary) {
		_ = list.writeValue(string(value), "")
		return
	}
	_ = list.writeText(`"`)
	encoder := base64.NewEncoder(base64.StdEncoding, list.out)
	_, _ = encoder.Write(value)
	_ = encoder.Close()
	_ = list.writeText(`", "base64": true`)
}

func newKVBulkGetCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "get FILE", Short: "Print the values of the keys of a JSON file",
		Long: `Print the values of the keys that a file names: ["a", "b"], or the output of
"kv key list". The result is Wrangler's: {"a": {"value": "text"}, "b": {"value": null}}.
A binary value has "base64": true. To copy a namespace, use "kv bulk dump".`,
		Example: "  " + a.Name + " kv bulk get keys.json --binding SETTINGS"}
	t := addKVTarget(a, c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		if len(args) != 1 {
			return shell.Usagef(c, "give one file of keys; `%s kv bulk dump` exports all keys",
				a.Name)
		}
		return t.useNamespace("read the keys of "+args[0],
			func(ctx context.Context, _ actor.Ref) error {
				file := kvFile{a, args[0], (*kv.BulkReader).ReadKeys}
				if _, err := file.countItems(ctx); err != nil {
					return err
				}
				return writeKVValues(ctx, t.reader, file)
			})
	}
	return c
}

func writeKVValues(ctx context.Context, r kvReader, file kvFile) error {
	list, verb := newJSONList(file.a.Out, "{}"), "reading the keys of"
	if printsToTerminal(file.a) {
		verb = ""
	}
	return list.finish(file.visitGroups(verb, func(keys []string) error {
		return visitKVValues(ctx, r, keys, func(key string, e *kv.Entry) error {
			list.beginItem()
			_ = list.writeValue(key, "") // the last write returns the error
			if e == nil {
				return list.writeText(`: {"value": null}`)
			}
			_ = list.writeText(": {")
			writeKVValue(list, e.Value)
			return list.writeText("}")
		})
	}))
}
