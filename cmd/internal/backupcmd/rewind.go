package backupcmd

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/transport/client"
)

// NewRewind returns the command rewind.
func NewRewind(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var at, as string
	var yes, asJSON bool
	c := &cobra.Command{
		Use:   "rewind CLASS/KEY --at WHEN | --class CLASS --at WHEN",
		Short: "Roll one object, or many, back to a restore point",
		Long: `Roll one object back to a restore point: its storage, database, alarm,
schedules, expiry, index entries and idempotency keys. The nodes must run with
--backup. During the rewind, calls to this object fail without running; other
objects are unaffected. An expiry in the past is dropped. Messages are not
rolled back, and replies are not delivered again.

WHEN is a restore point's name, an RFC 3339 time, or a duration such as 10m for
ten minutes ago. A time selects the last restore point at or before it. The
command prints that restore point, and another that undoes the rewind. An object
that did not exist at the time becomes empty.

To preview a rewind, use --as. It leaves the object unchanged, and restores into
an empty object of the same class, without the alarm, schedules, expiry and
index entries. Its work is held until you name it in "resume CLASS/KEY". "runs"
lists the copy of a run, but repairs of the whole class leave it out.

A rewind takes effect at most once. Once the object is closed to calls, its
owner finishes the rewind even if the command is interrupted. Exit code 3 means
that the outcome is unknown.

--class rewinds every object of a class that has changed since WHEN, with one
undo point. --prefix narrows this to some keys, and --version to the objects
that a version of their Worker has written. --dry-run prints their IDs. If the
command is interrupted, repeat it: it finishes, and rewinds nothing twice. It
names objects that cannot be rewound, rewinds the others, and exits with 1.

The command asks for confirmation unless you pass --as, --dry-run or --yes, one
of which is required without a terminal.`,
		Example: fmt.Sprintf("  %s rewind Cart/ann --at 10m --as ann-before\n"+
			"  %[1]s rewind Cart/ann --at 2026-03-01T09:30:00Z --yes\n"+
			"  %[1]s rewind --class Cart --version 3f2a9c1e --at 2h --dry-run", a.Name),
	}
	f.AddForEach(c)
	f.AddPlace(c)
	c.Flags().StringVar(&at, "at", "",
		"`when`: a restore point's name, an RFC 3339 time, or 10m for ten minutes ago")
	c.Flags().StringVar(&as, "as", "",
		"restore into the empty object with this `key` instead, without confirmation")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	many := addClassRewind(a, c)
	c.Args = many.checkArgs
	c.RunE = func(c *cobra.Command, args []string) error {
		if many.isChosen() {
			return many.run(&f, at, yes, asJSON)
		}
		id, err := checkRewind(c, args, at)
		if err != nil {
			return err
		}
		as = strings.TrimPrefix(as, id.Class+"/") // people write the whole name
		if err := checkAs(c, id, as); err != nil {
			return err
		}
		asks := !yes && as == ""
		if in, ok := c.InOrStdin().(*os.File); asks && (!ok || !shell.IsTerminal(in)) {
			return shell.Usagef(c, "this replaces the object's data, and there is no terminal to "+
				"confirm it: pass --yes")
		}
		if err := f.Check(c); err != nil {
			return err
		}
		cl, err := f.Connect(c.Context(), client.Options{Timeout: f.Timeout})
		if err != nil {
			return err
		}
		defer cl.Close()
		if asks {
			if at, err = confirmRewind(c, cl, id, at); err != nil {
				return err
			}
		}
		p := a.NewProgress()
		r, err := cl.Rewind(c.Context(), id.Class, id.Key, at,
			&client.RewindOptions{As: as, Progress: func(step string, done, total int64) {
				showRewind(p, step, done, total)
			}})
		p.Clear()
		if err != nil {
			return err
		}
		for _, note := range r.Notes {
			p.Say("%s", note)
		}
		return writeRewound(a.Out, id, as, &r, asJSON)
	}
	return c
}

func checkRewind(c *cobra.Command, args []string, at string) (actor.ID, error) {
	if _, err := shell.ObjectArgument(c, args); err != nil {
		return actor.ID{}, err
	}
	id, err := actor.ParseID(args[0])
	return id, cmp.Or(err, checkAt(c, at))
}

func checkAt(c *cobra.Command, at string) error {
	if strings.TrimSpace(at) != "" {
		return nil
	}
	return shell.Usagef(c,
		"missing --at: want the name of a restore point, a time, or a duration such as 10m")
}

func checkAs(c *cobra.Command, id actor.ID, as string) error {
	if as == id.Key {
		return shell.Usagef(c, "--as: want another key than the object's own")
	}
	// An empty variable must not rewind the object itself.
	if err := (actor.ID{Class: id.Class, Key: as}).Validate(); err != nil &&
		c.Flags().Changed("as") {
		return shell.Usagef(c, "--as: %v", err)
	}
	return nil
}

// confirmRewind shows the user the moment, and returns its name. So the time that the user takes
// does not change which one it is.
func confirmRewind(c *cobra.Command, cl *client.Client, id actor.ID, at string) (string, error) {
	r, err := cl.Rewind(c.Context(), id.Class, id.Key, at, &client.RewindOptions{DryRun: true})
	if err != nil {
		return "", err
	}
	return r.Moment, shell.Confirm(c, fmt.Sprintf("Put %s back to restore point %s of %s?",
		cli.OnLine(id.String()), r.Moment, r.Time.Format(momentTime)), "nothing was changed")
}

func showRewind(p *shell.Progress, step string, done, total int64) {
	text := cmp.Or(map[string]string{
		"waiting": "waiting for the owner, or for another rewind",
		"reading": "reading the backup",
		"closing": "waiting for the object's events to end, and for a restore point as the undo",
		"writing": "writing the object",
		"stuck":   "the owner has failed to write the object, and tries again",
	}[step], cli.OnLine(step))
	if total > 0 {
		text += fmt.Sprintf(": %d %%", 100*done/total)
	}
	p.Show("%s", text)
}

func writeRewound(w io.Writer, id actor.ID, as string, r *client.Rewound, asJSON bool) error {
	changed := actor.ID{Class: id.Class, Key: cmp.Or(as, id.Key)}
	if asJSON {
		return shell.WriteJSON(w, map[string]any{"object": changed.String(), "moment": r.Moment,
			"time": r.Time, "undo": r.Undo, "empty": r.Empty})
	}
	text := fmt.Sprintf("%v is back at restore point", id)
	if as != "" {
		text = fmt.Sprintf("%v has what %v had at restore point", changed, id)
	}
	text += fmt.Sprintf(" %s of %s", r.Moment, r.Time.Format(momentTime))
	if r.Empty {
		text += "; it had no data then"
	}
	_, err := fmt.Fprintf(w, "%s\nundo: %s\n", cli.OnLine(text), r.Undo)
	return err
}
