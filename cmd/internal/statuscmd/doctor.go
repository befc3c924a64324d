package statuscmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

// NewDoctor returns the command doctor.
func NewDoctor(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var asJSON bool
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Diagnose problems in the cluster, and suggest fixes",
		Long: `Diagnose problems in the cluster, and suggest fixes. The exit code is 1 if there
are any.

The command fails if shards take no writes, the cluster tolerates fewer failures
than it should, a member is not ready or cannot be checked, a join or leave is
stuck, a Worker keeps failing, due work does not run, or the backup falls behind.
It names the cause if it knows it, and also checks each node's disk, files,
certificates, clock, connectivity and web port. It writes to no object.

A healthy report lists what was checked, and ends with "nothing is wrong".
Lines that begin with "note:" are not problems.`,
		Example: fmt.Sprintf("  %s doctor --server 10.0.0.1:7420", a.Name),
		Args:    shell.Exactly(0),
	}
	f.Add(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, _ []string) error {
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		facts, err := settledFacts(c.Context(),
			func() (*health.Facts, error) { return gatherFacts(c.Context(), cl, &f) })
		if err != nil {
			return err
		}

		d := health.Diagnose(facts)
		wrong := 0
		for _, x := range d.Findings {
			if !x.Note {
				wrong++
			}
		}
		if asJSON {
			err = shell.WriteJSON(a.Out, &d)
		} else {
			err = writeDiagnosis(a, &d)
		}
		if err == nil && wrong > 0 {
			err = fmt.Errorf("%s found", shell.Plural(wrong, "problem"))
		}
		return err
	}
	return c
}

// orderTime is how long doctor waits for certificates that are on their way, so that a script can
// run it right after a deployment.
const orderTime = 20 * time.Second

// refusalTime is how long doctor waits for a node that refuses the check, as while it starts.
const refusalTime = 5 * time.Second

// settledFacts gathers facts until they show nothing that may pass by itself, or patience ends.
func settledFacts(ctx context.Context,
	gather func() (*health.Facts, error)) (*health.Facts, error) {
	began := time.Now()
	for sure := began; ; {
		facts, err := gather()
		if err != nil {
			return nil, err
		}

		now := time.Now()
		if !facts.IsInDoubt() {
			sure = now
		}
		facts.Doubted = now.Sub(sure)
		if now.Sub(began) >= patience(facts) || sleep.For(ctx, time.Second) != nil {
			return facts, nil
		}
	}
}

// patience returns for how long doctor asks again before it reports such facts.
func patience(f *health.Facts) time.Duration {
	switch {
	case awaitsOrder(f):
		return orderTime
	case len(f.Refusals()) > 0:
		return refusalTime
	case f.IsInDoubt() && health.Diagnose(f).OK:
		return health.DoubtTime
	}
	return 0
}

func awaitsOrder(f *health.Facts) bool {
	return slices.ContainsFunc(f.Checkups,
		func(c health.Checkup) bool { return c.Web != nil && len(c.Web.Unordered) > 0 })
}

func gatherFacts(ctx context.Context, cl *shell.Asker, f *shell.ClientFlags) (*health.Facts, error) {
	ctx, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	s, err := shell.StatusFrom(ctx, cl.Conn, cl.Servers)
	if err != nil {
		return nil, err
	}

	facts := examine(ctx, cl, &s)
	addOtherClusters(ctx, cl, f.TLS, facts)
	return facts, nil
}

// headline returns the first line of a finding.
func headline(x ops.Finding) string {
	if x.Note {
		return "note: " + cli.OnLine(x.Problem)
	}
	return cli.OnLine(x.Problem)
}

// writeDiagnosis ends a healthy report with the line that scripts look for.
func writeDiagnosis(a *shell.App, d *ops.Health) error {
	var b strings.Builder
	if d.OK {
		for _, text := range d.Checked {
			fmt.Fprintln(&b, "checked:", cli.OnLine(text))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(d.Scrubbed)) {
		fmt.Fprintf(&b, "node %s last finished a scrub of its files at %s\n", cli.OnLine(id),
			d.Scrubbed[id].Format(time.RFC3339))
	}
	for _, x := range d.Findings {
		fmt.Fprintf(&b, "%s\n    %s\n", headline(x), cli.OnLine(x.Advice))
	}
	if d.OK {
		b.WriteString("nothing is wrong\n")
	}
	_, err := fmt.Fprint(a.Out, b.String())
	return err
}

// examine requests a checkup from all nodes concurrently. It does not leave that to a node: only
// this machine can tell which nodes it reaches.
func examine(ctx context.Context, cl *shell.Asker, s *ops.Status) *health.Facts {
	f := &health.Facts{Status: *s, Checkups: make([]health.Checkup, len(s.Nodes))}
	var wg sync.WaitGroup
	for i, n := range s.Nodes {
		wg.Go(func() {
			x := &f.Checkups[i]
			x.Node = n.ID
			ctx, cancel := context.WithTimeout(ctx, transport.MinAttemptTimeout+time.Second)
			defer cancel()
			checkup, err := ops.At(cl.Conn, n.Addr).Checkup(ctx)
			if err == nil {
				// The node reads its clock last, so compare it with the time of the response.
				x.Checkup, x.Ahead = *checkup, time.Until(checkup.Now)
			} else {
				recordError(x, err)
			}
		})
	}
	wg.Wait()
	return f
}

// recordError notes why a node gave no checkup.
func recordError(x *health.Checkup, err error) {
	if _, refused := errors.AsType[*transport.Refused](err); !refused {
		x.Failure = shell.OneLine(err.Error())
	} else {
		x.Refusal = shell.OneLine(err.Error())
	}
}
