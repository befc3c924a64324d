package backupcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/cmd/internal/backupcmd/exportfile"
	"github.com/ringfence/ringfence/cmd/internal/objectcmd"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/ops"
)

// NewExport returns the command export.
func NewExport(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var db, out string
	var o ops.ExportOptions
	c := &cobra.Command{
		Use:   "export [CLASS[/KEY]]",
		Short: "Export objects as JSON lines",
		Long: `Export one object, a class or all objects as JSON lines, without waking them.
Use "import" to load the result.

For backups, start the nodes with --backup instead. Each object is a consistent
snapshot, but objects are read at different times, so an export can lose
messages between them. If any were delivered meanwhile, the export counts as
incomplete: stop the callers and export again.

Use --out for an export that you want to keep. The file has a header, counts and
a checksum, so "import" can detect truncation. An export to standard output has
no such protection.

If an object or shard cannot be read, the command reports it, exports the rest,
and exits with code 1. With --out, the result is then in FILE.incomplete: only a
complete export replaces FILE.

An export includes each object's storage, database, facets, state version,
idempotency keys, alarm, schedules, pending messages, expiry and index entries.
A large object spans several lines. Without --secrets, it has only the names of
the Workers' secrets.

An R2 bucket is exported with the blobs of its files, and may be written to
meanwhile. A file whose blob is gone counts as an object that cannot be read.

Values that JSON cannot represent are tagged with their type: {"$bytes":…}
(base64), {"$time":…}, {"$float32":…}, {"$float":"NaN"},
{"$map":[[key,value],…]} for a map with non-string keys, {"$wide":…} for a value
that the codec has marked, and {"$raw":…} for other msgpack.`,
		Example: fmt.Sprintf("  %s export --out export.jsonl\n  %s export Map/settings\n"+
			"  %s export Notes/ada --db ada.db", a.Name, a.Name, a.Name),
		Args: shell.Between(0, 1),
	}
	f.AddForEach(c)
	f.AddPlace(c)
	c.Flags().Bool("json", true, "has no effect: the output is always JSON")
	c.Flags().StringVar(&db, "db", "",
		"write the database of CLASS/KEY to a new SQLite `file`")
	facet := objectcmd.AddFacetFlag(c)
	c.Flags().StringVar(&out, "out", "",
		"write the export and a checksum to this `file`; compressed if the name ends in .gz")
	c.Flags().BoolVar(&o.FromCopies, "from-copies", false,
		"read shards that have no owner from any replica, which may lack the latest writes")
	c.Flags().BoolVar(&o.Secrets, "secrets", false,
		"include the values of the Workers' secrets, unencrypted")
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 1 {
			o.Class, o.Key, _ = strings.Cut(args[0], "/")
			err := hosting.ValidateClass(o.Class)
			if strings.Contains(args[0], "/") {
				_, err = actor.ParseID(args[0])
			}
			if err != nil {
				return shell.Usagef(c, "%v", err)
			}
		}
		if c.Flags().Changed("db") && (o.Key == "" || db == "") {
			return shell.Usagef(c, "--db %s: want one object, and a file that does not exist yet",
				db)
		}
		if c.Flags().Changed("facet") && !c.Flags().Changed("db") {
			return shell.Usagef(c, "--facet needs --db: an export has all facets of its objects")
		}
		if c.Flags().Changed("out") && (out == "" || c.Flags().Changed("db")) {
			return shell.Usagef(c, "--out %s: want a file name, and no --db", out)
		}
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		if c.Flags().Changed("db") {
			return objectcmd.ExportDatabase(c.Context(), a, cl, o.Class+"/"+o.Key, facet(), db,
				o.FromCopies)
		}
		return runExport(c.Context(), a, cl, o, out)
	}
	return c
}

// runExport writes an export to the file out. If that is empty, it prints a plain one.
func runExport(ctx context.Context, a *shell.App, cl *shell.Asker, o ops.ExportOptions,
	out string) error {
	x := exportRun{Progress: a.NewProgress()}
	defer x.Clear()
	if out == "" || out == "-" {
		// Progress would be mixed with the lines.
		x.Terminal = x.Terminal && !shell.IsTerminal(os.Stdout)
	}
	x.noteHold(ctx, cl)
	if out == "" {
		w := bufio.NewWriterSize(cli.Unfiltered(a.Out), 64<<10)
		err := x.run(ctx, cl, o, func(l ops.Line) error {
			_, _ = w.Write(l.JSON) // WriteByte returns the same error
			return w.WriteByte('\n')
		})
		return cmp.Or(err, w.Flush(), x.incomplete())
	}
	if out == "-" {
		return cmp.Or(x.sealed(ctx, cl, o, cli.Unfiltered(a.Out)), x.incomplete())
	}
	file, err := exportfile.Create(out)
	if err != nil {
		return err
	}
	defer file.Discard()
	o.Dir = file.Dir()
	err = x.sealed(ctx, cl, o, file)
	switch {
	case err != nil:
	case x.incomplete() != nil && x.objects > 0:
		var kept string
		if kept, err = file.Keep(".incomplete"); err == nil {
			err = fmt.Errorf("%w; what was read is in %s", x.incomplete(), kept)
		}
	case x.Missing > 0:
		err = x.incomplete()
	case x.objects == 0:
		err = keepEmpty(file)
	default:
		_, err = file.Keep("")
	}
	if err != nil {
		return fmt.Errorf("%w; %s was not written", err, out)
	}
	x.Say("%s exported to %s", shell.Plural(x.objects, "object"), out)
	return nil
}

// keepEmpty keeps an export without objects, unless the file that it replaces may have some.
func keepEmpty(file *exportfile.File) error {
	switch hasObjects, err := file.ReplacesObjects(); {
	case err != nil:
		return fmt.Errorf("cannot tell whether an empty export would replace one that has "+
			"objects: %w", err)
	case hasObjects:
		return errors.New("an empty export would replace one that has objects; " +
			"if you intend that, remove the file first")
	}

	_, err := file.Keep("")
	return err
}

// exportRun is one export in progress.
type exportRun struct {
	*shell.Progress
	exportfile.Gaps
	objects int
	shards  int  // that are missing
	noCode  bool // deployments were left out
	wasBusy bool // messages may be missing

	heldSince time.Time // zero unless the cluster is held
}

// sealed writes a sealed export.
func (x *exportRun) sealed(ctx context.Context, cl *shell.Asker, o ops.ExportOptions,
	to io.Writer) error {
	w := exportfile.NewWriter(to, node.Version, x.heldSince)
	if err := x.run(ctx, cl, o, w.Write); err != nil {
		return err
	}
	return w.End(x.Gaps)
}

// run passes the lines of an export to write. They are escaped for a terminal, also in a file:
// people print files.
func (x *exportRun) run(ctx context.Context, cl *shell.Asker, o ops.ExportOptions,
	write func(ops.Line) error) error {
	if o.FromCopies {
		x.Say("warning: a shard without an owner is read from a replica, which may lack the " +
			"last writes")
	}
	o.Progress = func(p ops.ExportProgress) {
		x.Copied, x.noCode = p.Copied, p.NoCode
		x.Show("exported %d objects; shard %d of %d; %s", x.objects, p.Shard, p.Shards,
			shell.Size(p.Bytes))
	}
	several := o.Key == "" // one object is of one moment
	omitted := omittedSecrets{}
	var before *traffic
	if several {
		before = readTraffic(ctx, cl, o.Class)
	}
	for l, err := range cl.Export(ctx, o) {
		if m, ok := errors.AsType[*ops.Missing](err); ok {
			x.Missing++
			if m.Object == "" {
				x.shards++
			}
			x.Say("%s", shell.OneLine(m.Error()))
			continue
		}
		if err == nil && !o.Secrets { // a node of 0.7.0 sends them unasked
			l.JSON, err = omitted.note(l)
		}
		if err == nil {
			if !cli.Plain(l.JSON) {
				l.JSON = cli.Escape(l.JSON)
			}
			err = write(l)
		}
		if err != nil {
			return fmt.Errorf("the export is not complete: %w", cmp.Or(context.Cause(ctx), err))
		}
		if !l.Part {
			x.objects++
		}
	}
	x.wasBusy = several && x.objects > 0 && messagesMoved(before, readTraffic(ctx, cl, o.Class))
	if x.Copied > 0 {
		x.Say("warning: %s had no owner: the latest writes may be missing",
			shell.Plural(x.Copied, "shard"))
	}
	if len(omitted) > 0 {
		x.Say("the values of the Workers' secrets are omitted; to include them, pass --secrets")
	}
	if x.noCode {
		x.Say("the code and secrets of Workers are left out, because reading them takes the role " +
			"admin; after an import, deploy the Workers again")
	}
	switch {
	case x.objects > 0 || x.Missing > 0 || x.noCode:
	case o.Key != "":
		return fmt.Errorf("object %s/%s has nothing stored", o.Class, o.Key)
	case o.Class != "": // a misspelt class must not silently give an empty backup
		x.Say("no object of class %s has anything stored", o.Class)
	default:
		x.Say("no object has anything stored")
	}
	return nil
}

// incomplete returns an error if something could not be exported.
func (x *exportRun) incomplete() error {
	var lacks []string
	if n := x.Missing - x.shards; n > 0 {
		lacks = append(lacks, shell.Plural(n, "object"))
	}
	if x.shards > 0 {
		lacks = append(lacks, shell.Plural(x.shards, "shard")+
			" (--from-copies reads those that have no owner)")
	}
	if lacks == nil && x.wasBusy {
		return fmt.Errorf("%s exported, but %w", shell.Plural(x.objects, "object"), errBusy)
	} else if lacks == nil {
		return nil
	}
	return fmt.Errorf("%s exported, but the export lacks %s", shell.Plural(x.objects, "object"),
		strings.Join(lacks, " and "))
}
