package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/backupcmd/exportfile"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/overdue"
)

// NewImport returns the command import.
func NewImport(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var asJSON, skip, replace, hold bool
	var db string
	c := &cobra.Command{
		Use:   "import FILE",
		Short: "Import objects from an export, a dump or a SQLite file",
		Long: `Import objects from an export, including their alarms and idempotency keys. FILE
may be compressed with gzip, or - for standard input. The number of nodes and
shards may differ from the original cluster's.

A file written by "export --out" is verified first: if it is truncated or
damaged, nothing is stored.

An import is safe to repeat, because objects that already match the file count
as imported. An object with different data is reported and left unchanged, and
the exit code is 1, unless you pass --skip-existing or --replace.

Stop callers until the import finishes: an object that is called before it is
imported starts empty.

Imported alarms, schedules, messages and expiries are held until every object is
stored or skipped, or with --hold until you run "resume". --replace first holds
those that the file's objects already have. Other objects are not held. An
imported message takes effect at least once.

If the cluster then lacks the blobs of R2 files, the command names those files,
and exits with code 1.

If the export was made without --secrets, the command names the secrets that you
must set, and holds the imported work until you have set them and run "resume".
An export with --secrets fills in missing values. No import changes a secret
that is set.

FILE may also be a dump of objects from Cloudflare, with their SQL and old IDs.

"import --db FILE CLASS/KEY" makes a SQLite file the database of one object.
With --replace, the object keeps its keys and its alarm.`,
		Example: fmt.Sprintf("  %s import export.jsonl\n  %s import export.jsonl.gz "+
			"--skip-existing",
			a.Name, a.Name),
		Args: shell.Exactly(1),
	}
	f.AddForEach(c)
	f.AddPlace(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.Flags().StringVar(&db, "db", "",
		"import this SQLite `file`; the argument is then CLASS/KEY")
	c.Flags().BoolVar(&skip, "skip-existing", false,
		"keep objects that have different data, and continue")
	c.Flags().BoolVar(&replace, "replace", false,
		"overwrite existing objects with the file's data")
	c.Flags().BoolVar(&hold, "hold", false,
		"hold the objects' alarms, schedules, messages, flows and expiries until resume")
	c.RunE = func(c *cobra.Command, args []string) error {
		existing := ops.Refuse
		switch {
		case skip && replace:
			return shell.Usagef(c, "--skip-existing and --replace: want only one of them")
		case skip:
			existing = ops.Skip
		case replace:
			existing = ops.Replace
		}
		var object actor.ID
		if c.Flags().Changed("db") {
			var err error
			if object, err = actor.ParseID(args[0]); err != nil || db == "" {
				return shell.Usagef(c, "--db %s %s: want a SQLite file, and then CLASS/KEY", db,
					args[0])
			}
		}
		in, err := openImport(cmp.Or(db, args[0]), c.InOrStdin())
		if err != nil {
			return err
		}
		defer in.close()
		in.databaseOf = object
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		late := overdue.Tally{}
		var files bucketCheck
		secrets := newSecretCheck()
		n, err := importFrom(c.Context(), a, cl, in, existing, hold, late, &files, secrets)
		fmt.Fprint(a.Err, secrets.describe(a.Name, &n))
		if err != nil {
			return fmt.Errorf("%w; %s", err, importedText(&n))
		}
		if asJSON {
			counts := map[string]any{"objects": n.Objects}
			if len(late) > 0 {
				counts["overdue"] = late.List()
			}
			if files.broken > 0 {
				counts["unreadable_files"] = files.broken
			}
			if len(secrets.missing) > 0 {
				counts["missing_secrets"] = secrets.missing
			}
			if n.KeptHeld > 0 {
				counts["held"] = n.KeptHeld
			}
			if skip {
				counts["skipped"] = n.Skipped
			}
			return cmp.Or(shell.WriteJSON(a.Out, counts), files.incomplete())
		}
		fmt.Fprint(a.Err, formatOverdue(late.List(), "now", hold || n.KeptHeld > 0))
		if hold {
			fmt.Fprint(a.Err, adviseResume(a.Name))
		}
		_, err = fmt.Fprintln(a.Out, importedText(&n))
		return cmp.Or(err, files.incomplete())
	}
	return c
}

func importFrom(ctx context.Context, a *shell.App, cl *shell.Asker, in *importSource,
	existing ops.Existing, hold bool, late overdue.Tally,
	files *bucketCheck, secrets *secretCheck) (n ops.Imported, _ error) {
	p := a.NewProgress()
	defer p.Clear()
	checked, err := prepareImport(ctx, a, cl, in, p, existing)
	if err != nil {
		return n, err
	}
	var since time.Time
	if hold {
		since = cmp.Or(checked.Time, in.modified, time.Now())
		if checked.Time.IsZero() {
			p.Say("warning: this export does not say when it was made, so resume --shift "+
				"counts from %s", since.UTC().Format(time.RFC3339))
		}
	}
	if existing == ops.Replace {
		err := cl.Pause(ctx, in.readLines(), func(n ops.Imported) {
			p.Show("held the alarms of %d of %d objects", n.Objects, checked.Objects)
		})
		if err = cmp.Or(err, in.rewind()); err != nil {
			return ops.Imported{Held: 1}, err
		}
	}
	total, notEmpty := "", false
	var last error // the command's own error names it, so that one failure takes one line
	if checked.Objects > 0 {
		total = fmt.Sprint(" of ", checked.Objects)
	}
	n, err = cl.Import(ctx, files.noteBuckets(secrets.noteLines(in.readLines())), ops.ImportOptions{
		Existing:  existing,
		HoldSince: since,
		Overdue:   late.Add,
		BeforeRelease: func() (time.Time, bool) {
			secrets.settle(ctx, cl, p)
			if hold || len(secrets.missing) == 0 && secrets.badIDs == "" {
				return time.Time{}, false
			}
			// A skipped object has the cluster's own IDs, but lacks the same secrets.
			return cmp.Or(checked.Time, in.modified, time.Now()), len(secrets.missing) > 0
		},
		Progress: func(n ops.Imported) {
			if n.Releasing {
				p.Show("stored %d objects; %d alarms are left to release", n.Objects, n.Held)
			} else {
				p.Show("stored %d%s objects; %s", n.Objects, total, shell.Size(n.Bytes))
			}
		},
		Failed: func(line int, object string, err error) {
			if errors.Is(err, ops.ErrNotEmpty) {
				notEmpty, err = true, fmt.Errorf("%w, and differs from the file", err)
			}
			if last != nil {
				p.Say("%v", last)
			}
			last = fmt.Errorf("cannot import %s: %w", cli.OnLine(object), err)
			if line > 0 {
				last = fmt.Errorf("line %d: %w", line, last)
			}
		},
	})
	if err == nil {
		files.reportFiles(ctx, cl, p)
	}
	switch {
	case err == nil && last == nil:
		warnAbout(p, &checked)
		return n, nil
	case err != nil && last != nil:
		p.Say("%v", last)
	case err == nil:
		err = last
	}
	if n.Failed > 1 {
		err = fmt.Errorf("%w; %d objects have failed", err, n.Failed)
	}
	if notEmpty {
		err = fmt.Errorf("%w; --skip-existing keeps an object that has different data, "+
			"and --replace overwrites it", err)
	}
	return n, err
}

// warnAbout says what an export may lack.
func warnAbout(p *shell.Progress, s *exportfile.Summary) {
	if s.Plain {
		p.Say("warning: cannot check that this export is complete; " +
			"use export --out for one that can be checked")
	}
	if s.Missing > 0 {
		p.Say("warning: the export lacks objects or shards that could not be read: %d", s.Missing)
	}
	if s.Copied > 0 {
		p.Say("warning: the export read %s from a replica, which may lack the last writes",
			shell.Plural(s.Copied, "shard"))
	}
}

func importedText(n *ops.Imported) string {
	text := shell.Plural(n.Objects, "object") + " stored"
	if n.Skipped > 0 {
		text += fmt.Sprintf(", %d skipped", n.Skipped)
	}
	switch {
	case n.Held > 0 && n.Releasing:
		text += "; some alarms are still held: repeat the import with --skip-existing"
	case n.Held > 0:
		text += "; the alarms that the import has held do not fire until you repeat it successfully"
	}
	return text
}
