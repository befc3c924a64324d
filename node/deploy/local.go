package deploy

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// A process before 0.4.0 does not know local bindings. So a manifest also lists them as missing:
// there, each use then throws with the reason, where the name would otherwise be undefined.

// addLocal returns missing with the local bindings.
func addLocal(missing map[string]string, local []binding.Binding) map[string]string {
	if len(local) == 0 {
		return missing
	}
	all := map[string]string{}
	maps.Copy(all, missing)
	for _, b := range local {
		all[b.Name] = string(b.Kind)
	}
	return all
}

// listMissing returns the bindings that this version lacks too.
func (m *manifest) listMissing() map[string]string {
	missing := maps.Clone(m.Missing)
	for _, b := range m.Local {
		delete(missing, b.Name)
	}
	return missing
}

// describeNewFeature names something in u that a process before 0.4.0 refuses, or returns "".
func describeNewFeature(u *Upload) string {
	switch {
	case len(u.Local) > 0:
		return u.Local[0].Describe()
	case bytes.Contains(u.Code, []byte(` from "cloudflare:node"`)):
		return "the module cloudflare:node"
	}
	return ""
}

// checkLocal refuses local bindings while a process lacks them, as that version would.
func (d *deployment) checkLocal(ctx context.Context, u *Upload, o *Options) error {
	if err := d.warnOfSockets(ctx, u); err != nil {
		return err
	}
	feature := describeNewFeature(u)
	if feature == "" {
		return nil
	}
	d.warnOfAI(u)
	if err := d.warnOfHyperdrive(ctx, u, o); err != nil {
		return err
	}
	outdated, _, err := d.findOutdated(ctx, plan.Format)
	if err != nil || len(outdated) == 0 {
		return err
	}
	why := fmt.Sprintf("%s needs 0.4.0 on all nodes and gateways, but %s", feature,
		strings.Join(outdated, ", and "))
	if !o.AllowMissing {
		return fmt.Errorf("%s; update or remove each one, or pass --allow-missing to let each use "+
			"throw there", why)
	}
	d.result.Warnings = append(d.result.Warnings, why+"; each use throws there")
	return nil
}

// hasAI reports whether env.AI has a server in this process. f may be nil.
func (f *Follower) hasAI() bool {
	if f == nil {
		return false
	}
	e, ok := f.engine.(interface{ HasAI() bool })
	return ok && e.HasAI()
}

// warnOfAI only warns, since many projects have the binding for one feature among others.
func (d *deployment) warnOfAI(u *Upload) {
	at := slices.IndexFunc(d.members, func(m member) bool { return !m.Silent && !m.AI })
	for _, b := range u.Local {
		if b.Kind == binding.AI && at >= 0 {
			d.result.Warnings = append(d.result.Warnings, fmt.Sprintf("%s has no server at %s, so "+
				"each run throws; pass --ai-server and --ai-model to node, gateway or dev",
				b.Describe(), d.members[at].Addr))
		}
	}
}

// warnOfHyperdrive only warns: the secret may follow the first deployment.
func (d *deployment) warnOfHyperdrive(ctx context.Context, u *Upload, o *Options) error {
	secrets := o.Secrets
	for _, b := range u.Local {
		if b.Kind != binding.Hyperdrive {
			continue
		}
		if secrets == nil {
			r, err := d.ask(ctx, requestList, &request{})
			if err != nil {
				return err
			}
			secrets = map[string]string{}
			if r.Table != nil && r.Table.Workers[u.Worker] != nil {
				secrets = r.Table.Workers[u.Worker].Secrets
			}
		}
		if binding.FindHyperdriveSecret(b.Name, secrets) != "" {
			continue
		}
		remedy := "run `ringfence secret put " + binding.HyperdrivePrefix + b.Name + "`"
		if o.Dev {
			remedy = "set its localConnectionString"
		}
		d.result.Warnings = append(d.result.Warnings,
			b.Describe()+" has no connection string, so each use throws; "+remedy)
	}
	return nil
}

// warnOfSockets only warns: earlier versions load such code, and many libraries never connect.
func (d *deployment) warnOfSockets(ctx context.Context, u *Upload) error {
	if !bytes.Contains(u.Code, []byte(`"cloudflare:sockets"`)) &&
		!bytes.Contains(u.Code, []byte("loadSockets")) {
		return nil
	}
	outdated, _, err := d.findOutdated(ctx, plan.Format)
	if len(outdated) > 0 {
		d.result.Warnings = append(d.result.Warnings, "TCP sockets need 0.4.0 on all nodes and "+
			"gateways, but "+strings.Join(outdated, ", and ")+"; each connect throws there")
	}
	return err
}
