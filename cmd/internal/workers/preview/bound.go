package preview

import (
	"context"
	"fmt"
	"maps"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/workers/bound"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport/client"
)

// boundWorker is a Worker that runs beside the edited one.
type boundWorker struct {
	manifest string
	secrets  map[string]string
	classes  []string // names in the cluster
}

// deployAll deploys u and the stable versions of the Workers that it binds. It returns the classes
// of u, followed by those of the others.
func (p *Previewer) deployAll(ctx context.Context, s *session, u deploy.Upload) ([]string, error) {
	var cluster *client.Client
	table := new(plan.Table)
	if len(binding.ListWorkers(u.External)) > 0 {
		var err error
		cluster, err = client.Dial(ctx, p.cfg.From.Servers,
			&client.Options{TLS: p.cfg.From.TLS, Token: p.cfg.From.Token})
		if err != nil {
			return nil, fmt.Errorf("cannot fetch the bound Workers: %w", err)
		}
		defer cluster.Close()
		if table, _, err = deploy.List(ctx, cluster); err != nil {
			return nil, err
		}
	}
	u.Sources = nil // nobody edits a preview's version
	u.External = bound.FollowRenames(table, u.Worker, u.External)
	workers := listWorkers(table, &u)
	secrets := p.collectSecrets(workers, u.Worker)
	var own, others []string
	for _, name := range workers {
		var err error
		if name == u.Worker {
			own, err = s.deploy(ctx, &u, nil, secrets[name])
		} else if err = s.updateBound(ctx, cluster, table, name, secrets[name]); err != nil {
			err = fmt.Errorf("cannot run the bound Worker %s: %w", name, err)
		}
		if err != nil {
			return nil, err
		}
		others = append(others, s.bound[name].classes...)
	}
	return append(own, others...), nil
}

func listWorkers(table *plan.Table, edited *deploy.Upload) []string {
	return bound.ListWorkers([]string{edited.Worker}, func(worker string) []binding.Binding {
		if worker == edited.Worker {
			return edited.External
		}
		if v := bound.FindStable(table, worker); v != nil {
			return v.External
		}
		return nil
	})
}

// collectSecrets returns the secrets by Worker, and hides them from now on. They are redacted in
// one pass: otherwise a secret that contains another Worker's would stay partly visible.
func (p *Previewer) collectSecrets(workers []string, edited string) map[string]map[string]string {
	all, hidden := map[string]map[string]string{}, map[string]string{}
	for _, worker := range workers {
		all[worker] = map[string]string{} // nil would keep the secrets of the last update
		for name, value := range p.cfg.Secrets(worker) {
			all[worker][name] = value
			if worker != edited {
				name += " of " + worker
			}
			hidden[name] = value
		}
	}
	p.events.addSecrets(hidden)
	return all
}

// updateBound deploys a bound Worker, unless its version and secrets are unchanged. A Worker that
// the cluster lacks stays absent, so each use throws here as it does there.
func (s *session) updateBound(ctx context.Context, cluster deploy.Sender, table *plan.Table,
	name string, secrets map[string]string) error {
	v, old := bound.FindStable(table, name), s.bound[name]
	if v == nil || v.Manifest == old.manifest && maps.Equal(secrets, old.secrets) {
		return nil
	}
	u, err := bound.Download(ctx, cluster, table, name)
	if err != nil {
		return err
	}
	classes, err := s.deploy(ctx, u, []string{plan.NoHost}, secrets)
	if err == nil {
		s.bound[name] = boundWorker{v.Manifest, secrets, classes}
	}
	return err
}
