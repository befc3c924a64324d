package backupcmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/store/backup"
)

// copiedBackup is what `backup copy` prints.
type copiedBackup struct {
	URL     string `json:"url"`
	Cluster string `json:"cluster"`
	listedMoment
	Files   int      `json:"files"`
	Bytes   int64    `json:"bytes"`
	Key     string   `json:"key,omitempty"`
	Existed bool     `json:"existed"`
	Notes   []string `json:"notes,omitempty"`
}

func backupCopyCommand(a *shell.App) *cobra.Command {
	var r backupReader
	var at string
	c := &cobra.Command{
		Use:   "copy FROM TO",
		Short: "Archive one restore point in another location",
		Long: `Archive one restore point in another location.

FROM is the URL of a backup. TO is a directory or S3 prefix, which can hold many
archived restore points. Each keeps its name, contains no history, and works
with "backup list", "backup verify" and "restore". The first key in
--backup-key-file encrypts it; S3 needs that flag, where none means no
encryption. An existing copy is never encrypted again: the command fails if that
has no key, and warns if it has another one.

The command needs no cluster, but TMPDIR must have space for the data. If it is
interrupted, run it again.`,
		Example: fmt.Sprintf("  %s backup copy /mnt/backup /mnt/archive --at 2026-03-01T00:00:00Z",
			a.Name),
	}
	r.add(c)
	c.Args = shell.Exactly(2)
	c.ValidArgsFunction = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs)
	c.Flag("cluster").Usage = "`ID` of the cluster, if FROM contains several"
	c.Flag("backup-key-file").Usage = "`file` containing the keys for both locations; may be " +
		"repeated, and the first key encrypts the archive"
	c.Flags().StringVar(&at, "at", "",
		"`when`: a restore point's name, an RFC 3339 time, or 10m for ten minutes ago "+
			"(default: the latest restore point)")
	c.RunE = func(c *cobra.Command, args []string) error {
		when, err := backup.ParseWhen(at, time.Now())
		if err != nil {
			return shell.Usagef(c, "--at: %v", err)
		}
		done, err := copyBackup(a, c, args[0], args[1], r.cluster, when)
		if err != nil {
			return err
		}
		return r.print(a, done)
	}
	return c
}

func copyBackup(a *shell.App, c *cobra.Command, fromURL, toURL, cluster string,
	when backup.When) (*copiedBackup, error) {
	keys, err := readKeyFlag(c)
	if err != nil {
		return nil, err
	}
	from, err := openBucket(c, fromURL)
	if err != nil {
		return nil, shell.Usagef(c, "FROM: %v", err)
	}
	to, err := openBucket(c, toURL)
	if err != nil {
		return nil, shell.Usagef(c, "TO: %v", err)
	}
	if from.String() == to.String() {
		return nil, shell.Usagef(c, "FROM and TO are the same; give copies a place of their own")
	}
	if err := backup.RequireKey(to, listKeyFiles(c)); err != nil {
		return nil, shell.Usagef(c, "%v", err)
	}
	ctx, step := c.Context(), a.ShowSteps("finding the restore point")
	defer step.Stop()
	var choice backup.Choice
	if cluster == "" && when == (backup.When{}) {
		choice, _ = backup.ChooseLatest(ctx, from) // after an error, ChooseAt says what is there
		cluster = choice.Only()
	}
	b, err := backup.ChooseAt(ctx, from, cluster, when)
	if err != nil {
		return nil, err
	}
	if len(choice.Passed) > 0 {
		// A test's changes must not become the archive of its source.
		if unsure, err := b.MayBeChangedTest(ctx); unsure || err != nil {
			return nil, fmt.Errorf("cannot choose a cluster: %w; name one with --cluster, as "+
				"backup list shows them", cmp.Or(err, fmt.Errorf("%s was never resumed, so its "+
				"changes may be those of a restore test", cluster)))
		}
	}
	p, err := b.Find(ctx, when)
	if err != nil {
		return nil, err
	}
	done, err := p.CopyTo(ctx, to, backup.CopyOptions{TempDir: os.TempDir(),
		Progress: step.SetShare})
	if err != nil {
		if ctx.Err() != nil {
			err = errors.New("interrupted")
		}
		if ctx.Err() != nil || backup.IsBucketError(err) {
			err = fmt.Errorf("%w; to finish it, repeat the command with --at %s", err, p.Bookmark)
		}
		return nil, fmt.Errorf("cannot make the copy: %w", err)
	}
	if ids := keys.IDs(); len(ids) > 0 && done.Key != ids[0] {
		step.Say("warning: the copy keeps key %s; to encrypt it with key %s, copy it from %v to a "+
			"new place, and delete the old copy", done.Key, ids[0], to)
	}
	return &copiedBackup{URL: to.String(), Cluster: p.Cluster.String(),
		listedMoment: listedMoment{p.Bookmark, p.Time.UTC()}, Files: done.Files, Bytes: done.Bytes,
		Key: done.Key, Existed: done.Existed, Notes: append(choice.Notes(), p.Notes...)}, nil
}

func (c *copiedBackup) String() string {
	var b strings.Builder
	writeLines(&b, "note", c.Notes...)
	verb, key := "was copied to", "not encrypted"
	if c.Existed {
		verb = "is already in"
	}
	if c.Key != "" {
		key = "encrypted with key " + c.Key
	}
	fmt.Fprintf(&b, "restore point %s of %s %s %s: %s, %s, %s\n", c.Name, c.Time.Format(momentTime),
		verb, c.URL, shell.Plural(c.Files, "file"), shell.Size(c.Bytes), key)
	return b.String()
}
