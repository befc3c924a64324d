package backupcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/follow"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/transport/tcp"
)

// After an error that needs an operator, each attempt may download much in vain.
const stuckPause = 30 * time.Second

// standbyFlags are the flags of a restore that keeps up.
type standbyFlags struct {
	on      bool
	http    string
	every   time.Duration
	isFixed bool // --every was given, so each poll is a full round
}

func (f *standbyFlags) add(c *cobra.Command) {
	fl := c.Flags()
	fl.BoolVar(&f.on, "follow", false,
		"run as a standby: apply each new restore point until interrupted")
	fl.DurationVar(&f.every, "every", 2*time.Second, "with --follow: interval between polls")
	fl.StringVar(&f.http, "http", "", "with --follow: `address` for /readyz and /metrics")
}

func (f *standbyFlags) check(c *cobra.Command) error {
	given := c.Flags().Changed
	if !f.on && (given("http") || given("every")) {
		return shell.Usagef(c, "--http and --every need --follow")
	} else if !f.on {
		return nil
	}

	for _, name := range []string{"replace", "offline", "hold", "yes", "at"} {
		if given(name) {
			return shell.Usagef(c, "--follow excludes --%s; give that when you finish the standby, "+
				"without --follow", name)
		}
	}
	for _, name := range []string{"survivors", "if-empty", "allow-missing", "dry-run"} {
		if given(name) {
			return shell.Usagef(c, "--follow excludes --%s", name)
		}
	}
	if f.every <= 0 {
		return shell.Usagef(c, "--every %v: want a duration above 0, such as 2s", f.every)
	}
	f.isFixed = given("every")
	return nil
}

// standbyStatus is what a standby tells its monitor. It implements http.Handler.
type standbyStatus struct {
	mu      sync.Mutex
	point   time.Time // zero before the first restore point
	trouble error
}

var errLoading = errors.New("the standby has not caught up yet")

func (s *standbyStatus) set(mark backup.Mark, trouble error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trouble = trouble
	if !mark.IsZero() {
		s.point = mark.Moment().Time
	}
}

func (s *standbyStatus) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	point, trouble := s.point, s.trouble
	s.mu.Unlock()

	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	// setup asks only whether the standby has caught up. It must work after the first site has died.
	if r.URL.Query().Has("serving") && errors.Is(trouble, errSilent) {
		trouble = nil
	}
	switch path := r.URL.Path; {
	case path == "/metrics":
		writeStandbyMetrics(w, point, trouble == nil)
	case path == "/readyz" && trouble != nil:
		http.Error(w, shell.OneLine(trouble.Error()), http.StatusServiceUnavailable)
	case path == "/readyz" || path == "/healthz":
		fmt.Fprintln(w, "ok")
	default:
		http.Error(w, "a standby serves only /readyz, /healthz and /metrics", http.StatusNotFound)
	}
}

var (
	standbyReady = admin.Metric{Name: "ringfence_standby_ready", Type: "gauge",
		Help: "1 if /readyz succeeds."}
	standbyAge = admin.Metric{Name: "ringfence_standby_age_seconds", Type: "gauge",
		Help: "Age of the standby's restore point; absent until the first one is restored."}
)

// StandbyMetrics describes the metrics that a standby serves.
func StandbyMetrics() []admin.Metric { return []admin.Metric{standbyAge, standbyReady} }

func writeStandbyMetrics(w http.ResponseWriter, point time.Time, isReady bool) {
	write := func(m admin.Metric, value float64) {
		fmt.Fprintf(w, "# HELP %[1]s %[2]s\n# TYPE %[1]s %[3]s\n%[1]s %[4]g\n", m.Name, m.Help,
			m.Type, value)
	}

	ready := 0.0
	if isReady {
		ready = 1
	}
	write(standbyReady, ready)
	if !point.IsZero() {
		write(standbyAge, time.Since(point).Seconds())
	}
}

// serve serves the status at an address, if there is one, until stop is called.
func (s *standbyStatus) serve(ctx context.Context, addr string) (stop func(), _ error) {
	if addr == "" {
		return func() {}, nil
	}
	ln, err := tcp.Listen(ctx, "--http", addr)
	if err != nil {
		return nil, err
	}

	server := &http.Server{Handler: s, ReadHeaderTimeout: 10 * time.Second, IdleTimeout: time.Minute}
	go func() { _ = server.Serve(ln) }() // it ends with Close
	return func() { _ = server.Close() }, nil
}

// standbyRun is one run of restore --follow.
type standbyRun struct {
	*restoreFlags
	a       *shell.App
	standby *restore.Standby
	status  standbyStatus
	source  sourceWatch
	shown   *shell.Progress
	said    time.Time // when the restore point was last printed

	reportRetry func(backup.Retry)
}

func runStandby(ctx context.Context, a *shell.App, f *restoreFlags) (err error) {
	r := &standbyRun{restoreFlags: f, a: a, shown: a.NewProgress(), reportRetry: newRetryReport(a),
		status: standbyStatus{trouble: errLoading},
		source: sourceWatch{bucket: f.cfg.Bucket, every: f.follow.every}}
	f.cfg.Progress = func(what string, done, total int64) {
		if total > showFrom {
			r.shown.Show("%s: %d %%", what, 100*done/total)
		}
	}

	stop, err := r.status.serve(ctx, f.follow.http)
	if err != nil {
		return err
	}
	defer stop()
	if r.standby, err = restore.OpenStandby(ctx, f.cfg); ctx.Err() != nil && err != nil {
		return nil
	} else if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.standby.Close()) }()
	defer r.standby.Tend(ctx)()
	r.status.set(r.standby.Mark(), errLoading)
	if err := system.NotifyReady(); err != nil {
		r.shown.Say("warning: cannot notify systemd: %v", err)
	}

	return r.keepUp(ctx)
}

// showFrom is the size of a round from which its progress is shown.
const showFrom = 64 << 20

// keepUp runs rounds until ctx ends. Once the directory has a restore point, no error ends it: the
// monitor must be able to ask why the standby is not ready.
func (r *standbyRun) keepUp(ctx context.Context) error {
	var trouble troubleLog
	var idle idlePace
	var late lateFile
	for {
		began := time.Now()
		err := r.runRound(ctx)
		if r.keys.reread(r.cfg.Bucket) && errors.Is(err, backup.ErrKey) {
			continue
		}

		mark := r.standby.Mark()
		pause, isLate := late.observe(err, time.Now())
		isStuck := err != nil && !follow.IsPassing(err) && !isLate
		var idleUntil time.Time
		switch {
		case ctx.Err() != nil:
			return nil
		case isStuck && mark.IsZero():
			return err
		case isStuck:
			pause = stuckPause
		case err == nil && !r.follow.isFixed:
			idleUntil = time.Now().Add(idle.observe(&mark, time.Now()))
		}

		if r.source.IsBehind {
			err = errors.Join(r.source.newerError(), err)
		} else if err == nil {
			err = r.source.silenceError(mark.Settings.Cluster)
		}
		r.status.set(mark, err)
		trouble.report(r.a, err)

		if sleep.For(ctx, max(pause, r.follow.every-time.Since(began))) != nil {
			return nil
		}
		r.awaitNextFile(ctx, &mark, idleUntil)
		if ctx.Err() != nil {
			return nil
		}
	}
}

func (r *standbyRun) runRound(ctx context.Context) error {
	// A request is repeated for minutes, and the monitor must hear of that at once.
	before := r.standby.Mark()
	round, err := r.standby.Advance(backup.WithRetryReport(ctx, func(retry backup.Retry) {
		r.status.set(before, retry.Err)
		r.reportRetry(retry)
	}))
	r.shown.Clear()

	mark := r.standby.Mark()
	id := mark.Settings.Cluster
	if err == nil || errors.Is(err, backup.ErrBehind) {
		r.source.update(ctx, id, mark.Moment().Time)
	}
	if err != nil {
		return err
	}

	doubt := cmp.Or(r.source.newerError(), r.source.silenceError(id))
	round.Notes = append(round.Notes, r.source.noteOnce(doubt)...)
	return r.print(round, &mark)
}

// print reports a round. As text it reports only the first, and then one in each hour.
func (r *standbyRun) print(round follow.Round, mark *backup.Mark) error {
	isNews := r.said.IsZero() || round.Reloaded > 0 || len(round.Notes) > 0
	if !isNews && !(round.Moved && (r.asJSON || time.Since(r.said) > time.Hour)) {
		return nil
	}
	r.said = time.Now()

	point := &restore.Moment{Name: mark.Bookmark, Time: mark.Moment().Time}
	if r.asJSON {
		return json.NewEncoder(r.a.Out).Encode(struct {
			Cluster  string          `json:"old_cluster"`
			Moment   *restore.Moment `json:"moment"`
			Reloaded int             `json:"reloaded_shards"`
			Notes    []string        `json:"notes,omitempty"`
		}{mark.Settings.Cluster.String(), point, round.Reloaded, round.Notes})
	}

	var b strings.Builder
	writeLines(&b, "note", round.Notes...)
	fmt.Fprintf(&b, "following cluster %v: %s is at restore point %s\n", mark.Settings.Cluster,
		r.cfg.Data, momentText(point))
	_, err := fmt.Fprint(r.a.Out, b.String())
	return err
}
