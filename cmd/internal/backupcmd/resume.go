package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
)

type resumeFlags struct {
	shell.ClientFlags
	request     ops.ResumeRequest
	yes, asJSON bool
}

// NewResume returns the command resume.
func NewResume(a *shell.App) *cobra.Command {
	var f resumeFlags
	c := &cobra.Command{
		Use:   "resume [CLASS[/KEY]]",
		Short: "Resume work that is on hold after a restore, import or rewind",
		Long: `Resume the work held by "restore --hold" or "import --hold", for one object, a
class or all objects. Overdue alarms and schedules fire, pending messages are
sent, flows, queues and cron triggers continue, and expired objects are deleted.
A copy from "rewind --as" stays held unless you name it as CLASS/KEY.

--shift first postpones expiries and flows' Wait timeouts by the time since the
data was saved, so each has as long left as it had then. It does not affect
alarms, schedules or Sleep.

The command shows what is overdue, and asks for confirmation unless you pass
--yes, which is required without a terminal. If it is interrupted, run it again:
nothing is shifted twice. It refuses while the work may need secrets that were
imported without their values.`,
		Example: fmt.Sprintf("  %[1]s resume --dry-run\n  %[1]s resume Cart/ann-before\n"+
			"  %[1]s resume --shift --yes", a.Name),
		Args: func(c *cobra.Command, args []string) error {
			// An unset variable in a script must not resume everything.
			if len(args) > 1 || len(args) == 1 && args[0] == "" {
				return shell.Usagef(c, "want one CLASS or CLASS/KEY, or no argument for everything")
			}
			return nil
		},
	}
	f.AddForEach(c)
	f.AddPlace(c)
	fl := c.Flags()
	fl.BoolVar(&f.request.Shift, "shift", false,
		"postpone expiries and Wait timeouts by the time since the data was saved")
	fl.BoolVar(&f.request.DryRun, "dry-run", false, "report overdue work without resuming it")
	fl.BoolVar(&f.yes, "yes", false, "do not ask for confirmation")
	fl.BoolVar(&f.asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) > 0 {
			f.request.Scope = args[0]
		}
		if _, err := ops.ParseScope(f.request.Scope); err != nil {
			return shell.Usagef(c, "%v", err)
		}
		return runResume(a, c, &f)
	}
	return c
}

func runResume(a *shell.App, c *cobra.Command, f *resumeFlags) error {
	cl, err := f.Asker(c)
	if err != nil {
		return err
	}
	defer cl.Close()
	ask := func(doing string, dryRun bool) (ops.Resumed, error) {
		p, q := a.NewProgress(), f.request
		defer p.Clear()
		q.DryRun = dryRun
		return cl.Resume(c.Context(), q, func(s int) { p.Show("%s shard %d", doing, s) })
	}
	r, err := ask("reading", true)
	if err != nil {
		return err
	}
	if err := checkScope(c.Context(), a, cl, f.request.Scope, &r); err != nil {
		return err
	}
	what := cli.OnLine(cmp.Or(f.request.Scope, "everything"))
	text := formatHeld(&r, f.request.Shift)
	if f.request.Scope != "" && r.Waits > 0 {
		text += "Objects that stay held send no messages, so a Wait for one may still time out.\n"
	}
	if r.Held {
		warnOfSource(c.Context(), a, cl)
		if err := checkSecrets(c.Context(), a, cl, f.request); err != nil {
			return err
		}
	}
	switch {
	case !r.Held && r.CopyCount > 0:
		text = "nothing was resumed: only copies are held"
	case !r.Held && f.request.Scope != "":
		text = "nothing of " + what + " is held"
	case !r.Held:
		text = "nothing is held"
	case f.request.DryRun:
		text += "dry run: nothing was resumed"
	default:
		if !f.yes {
			if err := shell.Confirm(c, text+"Resume "+what+"?", "nothing was resumed"); err != nil {
				return err
			}
			text = ""
		}
		done, err := ask("resuming", false)
		if err != nil {
			return err
		}
		r.Expiries, r.Waits = done.Expiries, done.Waits
		text += "resumed " + what
		if f.request.Shift {
			text += "; shifted " + formatShifted(&r)
		}
	}
	if f.asJSON {
		return shell.WriteJSON(a.Out, r)
	}
	_, err = fmt.Fprint(a.Out, text, "\n", formatHeldCopies(a, &r))
	return err
}

// checkSecrets refuses to resume work that could use up its retries for lack of a secret. A dry run
// only names them.
func checkSecrets(ctx context.Context, a *shell.App, cl *shell.Asker, q ops.ResumeRequest) error {
	ctx, cancel := context.WithTimeout(ctx, sourceTime)
	defer cancel()
	table, _, err := deploy.List(ctx, cl.Conn)
	if err != nil || table == nil { // that must not prevent a recovery
		return nil
	}
	class, _, _ := strings.Cut(q.Scope, "/")
	missing := findMissing(table, class)
	if len(missing) == 0 {
		return nil
	}

	fmt.Fprint(a.Err, "These secrets were imported without their values:\n",
		missing.listCommands(a.Name))
	if q.DryRun {
		return nil
	}
	return errors.New("cannot resume: the work could fail without the secrets above; set them, " +
		"or remove unused ones with secret delete")
}

// sourceTime bounds each check, because a silent node must not prevent a recovery.
const sourceTime = 10 * time.Second

// warnOfSource warns before the question if the hold is that of a restore whose source would run
// the same work.
func warnOfSource(ctx context.Context, a *shell.App, cl *shell.Asker) {
	ctx, cancel := context.WithTimeout(ctx, sourceTime)
	defer cancel()
	s, err := cl.Status(ctx)
	if err != nil || s.Backup == nil || s.Held == nil || s.Held.Shards == 0 {
		return
	}

	source := ""
	var wg sync.WaitGroup
	var once sync.Once
	for _, n := range s.Nodes {
		wg.Go(func() {
			c, err := ops.At(cl.Conn, n.Addr).Checkup(ctx)
			if err == nil && c.Backup != nil && c.Backup.Writer { // only that one knows
				once.Do(func() { source = c.Backup.Unreplaced })
				cancel()
			}
		})
	}
	wg.Wait()

	if source != "" {
		fmt.Fprintf(a.Err, "warning: %s, and does not stand down. While it runs, or if it returns, "+
			"every alarm fires twice. Stop its nodes for good before you resume, or stop this cluster, "+
			"and restore again with --hold --replace and that ID as --cluster.\n", cli.OnLine(source))
	}
}

// formatHeldCopies names the copies that stay held, each with the command that releases it.
func formatHeldCopies(a *shell.App, r *ops.Resumed) string {
	if r.CopyCount == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("These copies from rewind --as stay held, because they would repeat the work " +
		"of their sources.\nDelete those that you no longer need. To release one:\n")
	for _, object := range r.Copies {
		fmt.Fprintf(&b, "  %s resume %s\n", a.Name, cli.OnLine(shell.QuotePath(object)))
	}
	if more := r.CopyCount - len(r.Copies); more > 0 {
		fmt.Fprintf(&b, "and %d more\n", more)
	}
	return b.String()
}

// checkScope refuses a misspelt class, and warns of a key that may be misspelt. The hold of a
// cluster covers every name, so the command would report success while the intended class or object
// stays held. r is the result of a dry run.
func checkScope(ctx context.Context, a *shell.App, cl *shell.Asker, scope string,
	r *ops.Resumed) error {
	if scope == "" || !r.Since.IsZero() || len(r.Overdue) > 0 {
		return nil
	}
	class, key, _ := strings.Cut(scope, "/")
	found, err := cl.Objects(ctx, ops.ObjectsRequest{Class: class, Limit: 1})
	if err != nil { // Authorize may allow resume and forbid the listing
		return nil
	} else if len(found.Objects) == 0 && len(found.Serving) == 0 {
		return fmt.Errorf("cannot resume %s: no node serves the class %s, and it has no objects; "+
			"check its spelling and capitals", cli.OnLine(scope), class)
	} else if key == "" {
		return nil
	}
	// A key sorts before all others that begin with it.
	found, err = cl.Objects(ctx, ops.ObjectsRequest{Class: class, Prefix: key, Limit: 1})
	if err == nil && (len(found.Objects) == 0 || found.Objects[0].Object != scope) {
		fmt.Fprintf(a.Err, "warning: %s has nothing stored; check the spelling of its key\n",
			cli.OnLine(scope))
	}
	return nil
}

// formatHeld says what resuming will do. r is the result of a dry run.
func formatHeld(r *ops.Resumed, shift bool) string {
	var b strings.Builder
	if !r.Since.IsZero() {
		fmt.Fprintf(&b, "The oldest held data is from %s, %v ago.\n", r.Since.Format(time.RFC3339),
			time.Since(r.Since).Round(time.Second))
	}
	if len(r.Overdue) == 0 {
		b.WriteString("Nothing is overdue.\n")
	} else {
		b.WriteString("This work is overdue:\n")
	}
	switch expiries := writeOverdueTable(&b, r.Overdue); {
	case shift:
		fmt.Fprintf(&b, "--shift moves %s by the lost time.\n"+
			"What is still overdue then runs, even if it has run before.\n", formatShifted(r))
	case expiries > 0 || r.OverdueWaits > 0:
		fmt.Fprintf(&b, "Without --shift, resuming deletes %s and times out %s.\n",
			shell.Plural(expiries, "object"), shell.Plural(r.OverdueWaits, "Wait"))
	}
	return b.String()
}

func formatShifted(r *ops.Resumed) string {
	return fmt.Sprintf("the expiry of %s and the limit of %s", shell.Plural(r.Expiries, "object"),
		shell.Plural(r.Waits, "Wait"))
}
