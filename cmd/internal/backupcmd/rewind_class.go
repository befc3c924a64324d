package backupcmd

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
	"github.com/ringfence/ringfence/transport/client"
)

// classRewind is the command rewind with --class.
type classRewind struct {
	a     *shell.App
	c     *cobra.Command
	class string
	opts  client.RewindClassOptions
}

// classFlags are the flags that need --class.
var classFlags = []string{"prefix", "version", "undo", "dry-run"}

func addClassRewind(a *shell.App, c *cobra.Command) *classRewind {
	r := &classRewind{a: a, c: c}
	f := c.Flags()
	f.StringVar(&r.class, "class", "", "rewind the objects of this `class` that have changed")
	f.StringVar(&r.opts.Prefix, "prefix", "", "with --class: only keys that begin with `text`")
	f.StringVar(&r.opts.Version, "version", "",
		"with --class: only objects that the Worker's version with this `ID` has written")
	f.BoolVar(&r.opts.Undo, "undo", false,
		"with --class: only the objects of the rewind whose undo point is --at")
	f.BoolVar(&r.opts.DryRun, "dry-run", false, "with --class: print the IDs, and change nothing")
	return r
}

func (r *classRewind) isChosen() bool { return r.c.Flags().Changed("class") }

// checkArgs checks the arguments of both forms of the command.
func (r *classRewind) checkArgs(c *cobra.Command, args []string) error {
	if !r.isChosen() {
		if i := slices.IndexFunc(classFlags, c.Flags().Changed); i >= 0 {
			return shell.Usagef(c, "--%s needs --class", classFlags[i])
		}
		return shell.Exactly(1)(c, args)
	}

	switch err := (actor.ID{Class: r.class, Key: "any"}).Validate(); {
	case len(args) > 0:
		return shell.Usagef(c, "want either an object or --class, not both")
	case err != nil:
		return shell.Usagef(c, "--class: %v", err)
	case c.Flags().Changed("as"):
		return shell.Usagef(c, "--as copies one object; with --class, preview with --dry-run")
	case r.opts.Undo && c.Flags().Changed("version"):
		return shell.Usagef(c, "--undo selects its objects itself; leave out --version")
	}
	return nil
}

func (r *classRewind) run(f *shell.ClientFlags, at string, yes, asJSON bool) error {
	c := r.c
	if err := checkAt(c, at); err != nil {
		return err
	}
	asks := !yes && !r.opts.DryRun
	if in, ok := c.InOrStdin().(*os.File); asks && (!ok || !shell.IsTerminal(in)) {
		return shell.Usagef(c, "this replaces the objects' data, and there is no terminal to "+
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

	p := r.a.NewProgress()
	defer p.Clear()
	r.opts.Progress = func(step string, done, total int64) { showClassRewind(p, step, done, total) }
	r.opts.Confirm = func(found client.RewoundClass) error {
		p.Clear()
		p.Say("%s", r.describeSelection(&found))
		warnIfDeployed(p, &found)
		if !asks {
			return nil
		}
		return shell.Confirm(c, "Put "+shell.Plural(found.Objects, "object")+" back?",
			"nothing was changed")
	}
	r.opts.Report = func(done client.RewoundClass) error {
		p.Clear()
		if done.Undo == "" { // there was no question
			warnIfDeployed(p, &done)
		}
		for _, note := range done.Notes {
			p.Say("%s", note)
		}
		for _, object := range slices.Sorted(maps.Keys(done.Reasons)) {
			p.Say("cannot rewind %s", cli.OnLine(object+": "+done.Reasons[object]))
		}
		if done.IsRepeated {
			p.Say("this is the result of another command with the same arguments; to " +
				"start a new rewind, run it once more")
		}
		return r.writeResult(r.a.Out, &done, asJSON)
	}

	done, err := cl.RewindClass(c.Context(), r.class, at, &r.opts)
	switch {
	case err != nil:
		return err
	case r.opts.DryRun:
		p.Clear()
		return r.writeList(r.a.Out, &done, asJSON)
	case done.Skipped > 0:
		return fmt.Errorf("cannot rewind %d of %s; rewind those one by one, to another restore "+
			"point", done.Skipped, shell.Plural(done.Objects, "object"))
	}
	return nil
}

func showClassRewind(p *shell.Progress, step string, done, total int64) {
	text := cmp.Or(map[string]string{
		"waiting":  "waiting for a new restore point",
		"draining": "waiting for the version's unfinished work to end",
		"reading":  "reading the backup",
		"closing":  "waiting for the objects' events to end, and for a restore point as the undo",
		"writing":  "writing the objects",
		"stuck":    "waiting for an owner or the backup",
	}[step], cli.OnLine(step))
	if total > 0 {
		text += fmt.Sprintf(": %d of %d", done, total)
	}
	p.Show("%s", text)
}

func describePoint(r *client.RewoundClass) string {
	return fmt.Sprintf("restore point %s of %s", r.Moment, r.Time.Format(momentTime))
}

func (r *classRewind) describeSelection(found *client.RewoundClass) string {
	objects := fmt.Sprintf("%s of class %s", shell.Plural(found.Objects, "object"), r.class)
	if found.Objects == 0 {
		objects = "no object of class " + r.class
	}
	if r.opts.Prefix != "" {
		objects += fmt.Sprintf(" with the prefix %q", r.opts.Prefix)
	}

	switch {
	case r.opts.Undo && found.Objects == 0:
		return fmt.Sprintf("%s remains rewound by the command with the undo point %s", objects,
			found.Moment)
	case r.opts.Undo:
		return fmt.Sprintf("%s had %s as the undo point; %d of them have later writes%s", objects,
			describePoint(found), found.LaterWrites, describeLoss(found))
	case found.Version == "":
		return fmt.Sprintf("%s changed after %s", objects, describePoint(found))
	}
	text := fmt.Sprintf("version %s has written %s since %s", found.Version, objects,
		describePoint(found))
	if found.Objects > 0 {
		text += fmt.Sprintf("; %d of them also have later writes of other versions",
			found.LaterWrites)
	}
	if found.EarlierWrites > 0 {
		text += fmt.Sprintf(", and %d have earlier writes of other versions since that point",
			found.EarlierWrites)
	}
	if found.OperatorWrites > 0 {
		text += fmt.Sprintf(", and %d have an import, deletion, expiry or rewind since that point",
			found.OperatorWrites)
	}
	return text + describeLoss(found)
}

func describeLoss(found *client.RewoundClass) string {
	if found.LaterWrites+found.EarlierWrites+found.OperatorWrites == 0 {
		return ""
	}
	return ", which the rewind discards too"
}

// warnIfDeployed says that the selection may be outdated already.
func warnIfDeployed(p *shell.Progress, found *client.RewoundClass) {
	if found.IsDeployed {
		p.Say("version %s is still deployed and keeps writing; run rollback first, or rewind "+
			"again after it", found.Version)
	}
}

// undoCommand returns the command that brings back the rewound objects, and touches no others.
func (r *classRewind) undoCommand(undo string) string {
	words := []string{r.a.Name, "rewind", "--class", system.QuoteWord(r.class)}
	if r.opts.Prefix != "" {
		words = append(words, "--prefix", system.QuoteWord(r.opts.Prefix))
	}
	words = append(words, "--at", undo, "--undo")
	for _, name := range []string{"server", "tls", "context"} { // it must reach this cluster
		if f := r.c.Flag(name); f != nil && f.Changed {
			value := f.Value.String()
			if list, err := r.c.Flags().GetStringSlice(name); err == nil {
				value = strings.Join(list, ",")
			}
			words = append(words, "--"+name, system.QuoteWord(value))
		}
	}
	for _, name := range []string{"local", "remote"} {
		if isSet, _ := r.c.Flags().GetBool(name); isSet {
			words = append(words, "--"+name)
		}
	}
	return strings.Join(words, " ")
}

func (r *classRewind) fields(done *client.RewoundClass) map[string]any {
	return map[string]any{"class": r.class, "moment": done.Moment, "time": done.Time,
		"version": done.Version, "selected": done.Objects, "later_writes": done.LaterWrites,
		"earlier_writes": done.EarlierWrites, "operator_writes": done.OperatorWrites,
		"deployed": done.IsDeployed}
}

func (r *classRewind) writeList(w io.Writer, found *client.RewoundClass, asJSON bool) error {
	ids := make([]string, len(found.Keys))
	for i, key := range found.Keys {
		ids[i] = r.class + "/" + key
	}
	if asJSON {
		fields := r.fields(found)
		fields["objects"] = ids
		return shell.WriteJSON(w, fields)
	}

	var text strings.Builder
	for _, id := range ids {
		text.WriteString(cli.OnLine(id) + "\n")
	}
	_, err := io.WriteString(w, text.String())
	return err
}

func (r *classRewind) writeResult(w io.Writer, done *client.RewoundClass, asJSON bool) error {
	rewound := done.Objects - done.Skipped
	if asJSON {
		fields := r.fields(done)
		fields["rewound"] = rewound
		fields["skipped"] = done.Skipped
		fields["reasons"] = done.Reasons
		fields["undo"] = done.Undo
		fields["repeated"] = done.IsRepeated
		return shell.WriteJSON(w, fields)
	}
	if done.Undo == "" {
		_, err := fmt.Fprintf(w, "%s; nothing to rewind\n", r.describeSelection(done))
		return err
	}
	_, err := fmt.Fprintf(w, "put %s of class %s back to %s\nundo: %s\nto undo it, run: %s\n",
		shell.Plural(rewound, "object"), r.class, describePoint(done), done.Undo,
		r.undoCommand(done.Undo))
	return err
}
