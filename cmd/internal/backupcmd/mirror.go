package backupcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/backupcmd/mirror"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/backup"
)

type mirrorFlags struct {
	cfg      mirror.Config
	from, at string
	keys     *keyFiles
	follow   bool
	every    time.Duration
	asJSON   bool
}

// NewMirror returns the command mirror.
func NewMirror(a *shell.App) *cobra.Command {
	var f mirrorFlags
	c := &cobra.Command{
		Use:   "mirror [CLASS...]",
		Short: "Copy all objects from a backup into one SQLite file, for queries",
		Long: `Copy all objects from a backup into one SQLite file, for queries.

The file has all data in plain text, and Authorize does not apply to it. It is
always at exactly one restore point. The command reads only the backup, so the
cluster has no extra load. A repeated command reads only what is new.

  "CLASS.TABLE"      that table of every object; _object has the object's key
  "CLASS._plain"     _object, key, and value as plain JSON
  "CLASS._storage"   the same, with the exact JSON of an export
  _objects           class, key, state_version, alarm, changed, deleted, error
  _messages          sender, receiver, method, argument: sent, but not yet run
  _mirror            cluster, bookmark, time, round

D1 is the class RingfenceD1, and KV the table "RingfenceKV.entries". Indexes and
views that you add stay. The directory FILE.state holds a copy of the data.`,
		Example: fmt.Sprintf("  %[1]s mirror --from /mnt/backup --out all.db --follow\n"+
			"  %[1]s mirror --from /mnt/backup --out old.db --at 1d Board", a.Name),
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	f.keys = addKeyFlag(c)
	fl := c.Flags()
	fl.StringVar(&f.from, "from", "", "`URL` of the backup, as given to --backup (required)")
	fl.StringVar(&f.cfg.Out, "out", "", "the SQLite `file` to create or update (required)")
	fl.StringVar(&f.cfg.Cluster, "cluster", "", "`ID` of the cluster, if the backup contains several")
	fl.StringVar(&f.at, "at", "",
		"`when`: a restore point's name, an RFC 3339 time, or 10m for ten minutes ago "+
			"(default: the latest restore point)")
	fl.BoolVar(&f.follow, "follow", false, "keep the file current until interrupted")
	fl.DurationVar(&f.every, "every", 10*time.Second, "with --follow: interval between rounds")
	fl.BoolVar(&f.asJSON, "json", false, "print JSON; with --follow, one line per round")
	// This fails only for an unknown flag.
	_ = c.RegisterFlagCompletionFunc("cluster",
		func(c *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
			return completeCluster(c, []string{f.from}, typed)
		})
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := f.check(c, args); err != nil {
			return err
		}
		return runMirror(c.Context(), a, &f)
	}
	return c
}

// check checks the flags, and completes the configuration.
func (f *mirrorFlags) check(c *cobra.Command, classes []string) (err error) {
	switch {
	case f.from == "":
		return shell.Usagef(c, "--from is required: the URL that the nodes have in --backup")
	case f.cfg.Out == "" || f.cfg.Out == "-":
		return shell.Usagef(c, "--out is required: the name of an SQLite file, such as all.db")
	case f.follow && f.at != "":
		return shell.Usagef(c, "--at and --follow: want one restore point, or always the latest")
	case !f.follow && c.Flags().Changed("every"):
		return shell.Usagef(c, "--every needs --follow")
	case f.every <= 0:
		return shell.Usagef(c, "--every %v: want a duration above 0, such as 10s", f.every)
	}
	for _, class := range classes {
		if err := mirror.CheckClass(class); err != nil {
			return shell.Usagef(c, "%v", err)
		}
	}
	f.cfg.Classes = classes

	if f.cfg.At, err = backup.ParseWhen(f.at, time.Now()); err != nil {
		return shell.Usagef(c, "--at: %v", err)
	} else if f.cfg.At.IsEnd() {
		return shell.Usagef(c, "--at end: a mirror is always at a restore point; leave --at out")
	}

	if _, err := readKeyFlag(c); err != nil {
		return err
	}
	if f.cfg.Bucket, err = openBucket(c, f.from); err != nil {
		return shell.Usagef(c, "--from: %v", err)
	}
	return nil
}

// mirrorRun is one run of the command.
type mirrorRun struct {
	*mirrorFlags
	a      *shell.App
	mirror *mirror.Mirror
	source sourceWatch
	steps  interface {
		SetText(format string, args ...any)
		SetShare(what string, done, total int64)
	}
	last *mirror.Result // of the last round that succeeded
}

func runMirror(ctx context.Context, a *shell.App, f *mirrorFlags) (err error) {
	r := &mirrorRun{mirrorFlags: f, a: a,
		source: sourceWatch{bucket: f.cfg.Bucket, every: f.every}}
	f.cfg.Progress = func(done, total int64) { r.steps.SetShare("reading the backup", done, total) }
	f.cfg.Copying = func(objects int64) {
		if objects%100 == 0 {
			r.steps.SetText("writing %s: %s", f.cfg.Out, shell.Plural(int(objects), "object"))
		}
	}
	f.cfg.Fatal = func(err error) {
		a.NewProgress().Say("ringfence: %v", err)
		os.Exit(1)
	}
	// Opening is brief, and would report an interruption as a fault of the file.
	if r.mirror, err = mirror.Open(context.WithoutCancel(ctx), f.cfg); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.mirror.Close()) }()

	if f.follow {
		err = r.keepCurrent(ctx)
	} else {
		err = r.runRound(ctx)
	}
	if !f.follow && ctx.Err() != nil {
		err = fmt.Errorf("interrupted; %s is at a restore point or absent: repeat the command",
			f.cfg.Out)
	}
	if err == nil && r.last != nil && r.last.DamagedCount > 0 {
		err = fmt.Errorf("cannot copy the databases of %s: their rows in %s are missing or old; see "+
			"the column error of _objects, and repair, rewind or delete them",
			shell.Plural(int(r.last.DamagedCount), "object"), f.cfg.Out)
	}
	return err
}

// keepCurrent runs rounds until ctx ends. A round that takes long delays the next: none is queued.
func (r *mirrorRun) keepCurrent(ctx context.Context) error {
	var trouble troubleLog
	var late lateFile
	for {
		began := time.Now()
		err := r.runRound(ctx)
		if r.keys.reread(r.cfg.Bucket) && errors.Is(err, backup.ErrKey) {
			continue
		}

		pause, isLate := late.observe(err, time.Now())
		switch {
		case ctx.Err() != nil:
			return nil
		case isLate, backup.IsBucketError(err) && r.mirror.HasFile():
		case err != nil && (r.last == nil && !backup.IsEarly(err) || !mirror.IsPassing(err)):
			return err // without a file, a mistyped URL looks like an outage
		}
		trouble.report(r.a, err)

		if sleep.For(ctx, max(pause, r.every-time.Since(began))) != nil {
			return nil
		}
	}
}

func (r *mirrorRun) runRound(ctx context.Context) error {
	steps := r.a.ShowSteps("looking for a restore point")
	r.steps = steps
	stopRepeating := r.repeatWhileWaiting(ctx)
	result, err := r.mirror.Update(ctx)
	stopRepeating()
	steps.Stop()
	if err != nil && r.isMonitored() && ctx.Err() == nil {
		return errors.Join(err, r.print(r.last.Repeat(shell.OneLine(err.Error()))))
	} else if err != nil {
		return err
	}

	stale := r.checkSource(ctx, result)
	err = r.print(result)
	r.last = result
	return errors.Join(err, stale)
}

// checkSource fails if the data continues in another cluster, and adds lesser doubts as notes.
func (r *mirrorRun) checkSource(ctx context.Context, result *mirror.Result) error {
	id, err := ring.ParseClusterID(result.Cluster)
	if err != nil || r.at != "" {
		return err
	}
	w := &r.source
	w.update(ctx, id, result.Time)

	// A command that follows waits until it is certain. An outage of the cluster that the user has
	// named, beside a staging copy, must not end it.
	isChosen := r.cfg.Cluster != ""
	fails := w.Newer != "" && !isChosen
	if r.follow {
		fails = w.HasEnded && !(isChosen && w.RanBeside)
	}
	if fails {
		return w.newerError()
	}

	result.Notes = append(result.Notes, w.noteOnce(cmp.Or(w.newerError(), w.silenceError(id)))...)
	return nil
}

// isMonitored reports whether the output is a stream of lags. It must go on when the rounds do not.
func (r *mirrorRun) isMonitored() bool { return r.asJSON && r.follow && r.last != nil }

// repeatPause is the time between two lines about a round that takes long.
const repeatPause = 15 * time.Second

func (r *mirrorRun) repeatWhileWaiting(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for r.isMonitored() && sleep.For(ctx, repeatPause) == nil {
			_ = r.print(r.last.Repeat("the round has not ended yet")) // the round's own line fails too
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

func (r *mirrorRun) print(result *mirror.Result) error {
	if r.asJSON && r.follow {
		return json.NewEncoder(r.a.Out).Encode(result)
	} else if r.asJSON {
		return shell.WriteJSON(r.a.Out, result)
	}

	var b strings.Builder
	writeLines(&b, "note", result.Notes...)
	if r.last == nil || result.DamagedCount != r.last.DamagedCount {
		for _, d := range result.Damaged {
			writeLines(&b, "damaged", d.Object+": "+d.Error)
		}
	}
	if result.Changed || r.last == nil {
		b.WriteString(cli.OnLine(describeRound(result)) + "\n")
	}
	_, err := fmt.Fprint(r.a.Out, b.String())
	return err
}

// slowObject is the time from which the costliest object of a round is worth naming.
const slowObject = time.Second

func describeRound(r *mirror.Result) string {
	round := func(seconds float64) time.Duration {
		return time.Duration(seconds * float64(time.Second)).Round(100 * time.Millisecond)
	}

	text := fmt.Sprintf("%s is at restore point %s of %s, %v ago", r.Out, r.Bookmark,
		r.Time.Format(momentTime), round(r.Lag))
	if !r.Changed {
		return text + "; nothing is new"
	}
	text += fmt.Sprintf("; round %d copied %s with %s in %v", r.Round,
		shell.Plural(int(r.Objects), "object"), shell.Plural(int(r.Rows), "row"), round(r.Seconds))
	if c := r.Costliest; c != nil && c.Seconds >= slowObject.Seconds() {
		text += fmt.Sprintf(", of which %s took %v", c.Object, round(c.Seconds))
	}
	return text
}
