package devcmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/workers/bound"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

// boundWorker is a Worker without a Wrangler file, which `dev --from` fetches from the cluster.
// Like an object, it is copied once. A failed attempt is repeated after the next change.
type boundWorker struct {
	devReport
	version *plan.Version  // nil until it is fetched
	upload  *deploy.Upload // nil once it is deployed
	secrets []string       // the names of those that it has in the cluster
}

// fetchBound fetches a Worker unless the session has it, and returns its bindings.
func (p *devProject) fetchBound(ctx context.Context, name string) []binding.Binding {
	w := p.bound[name]
	if w == nil {
		w = &boundWorker{devReport: devReport{say: p.say}}
		p.bound[name] = w
	}
	if w.version == nil {
		if err := w.fetch(ctx, p.from, name); err != nil {
			w.warnOfFailure(ctx, name, err)
			return nil
		}
	}
	return w.version.External
}

func (w *boundWorker) fetch(ctx context.Context, from *overlay.Config, name string) error {
	dialing, cancel := context.WithTimeout(ctx, shell.DialTimeout)
	defer cancel()
	cl, err := client.Dial(dialing, from.Servers, &client.Options{TLS: from.TLS, Token: from.Token})
	if err != nil {
		return err
	}
	defer cl.Close()
	table, _, err := deploy.List(ctx, cl)
	if err != nil {
		return err
	}
	if w.upload, err = bound.Download(ctx, cl, table, name); err != nil {
		return err
	}
	w.version = bound.FindStable(table, name)
	w.secrets = slices.Sorted(maps.Keys(table.Workers[name].Secrets))
	return nil
}

// deployBound deploys a Worker that was fetched. The deployment's warnings are dropped: their
// remedies need the project's files.
func (p *devProject) deployBound(ctx context.Context, w *boundWorker, keep []string) {
	if w.upload == nil {
		return
	}
	name := w.upload.Worker
	o := deploy.Options{Keep: keep, Hosts: []string{plan.NoHost}, Secrets: map[string]string{}}
	result, err := p.deploy(ctx, w.upload, o)
	if e, ok := errors.AsType[*plan.LoadError](err); ok {
		// A binding needs a deployed class, even if --live sends all its calls to the cluster.
		why, _, _ := strings.Cut(e.Why, "\n")
		text := fmt.Sprintf("%s; %s was copied without its secrets, so add its Wrangler file "+
			"with --config, or its classes with --live", why, name)
		w.warn([]string{text})
		result, err = p.deploy(ctx, bound.MakeStandIn(w.upload, text), o)
	} else if err == nil {
		fmt.Fprintf(p.say, "Copied the Worker %s from the cluster, at version %s.\n", name,
			w.version.ID)
		if len(w.secrets) > 0 {
			w.warn([]string{fmt.Sprintf("%s runs without its secrets (%s); to set them, add its "+
				"Wrangler file with --config", name, strings.Join(w.secrets, ", "))})
		}
	}
	if err != nil {
		w.warnOfFailure(ctx, name, err)
		return
	}
	w.upload = nil
	w.showClasses(result.Classes)
}

func (w *boundWorker) warnOfFailure(ctx context.Context, name string, err error) {
	remedy := "add its Wrangler file with --config"
	if transport.CodeOf(err) == transport.CodeForbidden {
		remedy += ", or set --tls to a certificate with the role admin"
	}
	if ctx.Err() == nil {
		w.warn([]string{fmt.Sprintf("cannot copy the bound Worker %s, so each use throws: %v; %s",
			name, err, remedy)})
	}
}
