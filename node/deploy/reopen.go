package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// Store uploads a version of a deployed Worker without deploying it, and returns its ID. The
// version is then among plan.Worker.Uploads. Of the secrets in o, only a check is made.
func Store(ctx context.Context, s Sender, u *Upload, o Options) (version string, _ error) {
	version, _, err := StoreWithWarnings(ctx, s, u, o)
	return version, err
}

// StoreWithWarnings is Store, and also returns the warnings that a deployment would get now.
func StoreWithWarnings(ctx context.Context, s Sender, u *Upload,
	o Options) (version string, warnings []string, _ error) {
	var r *response
	d := newDeployment(s, plan.KindDeploy, u.Worker, &o)
	err := d.checkMembers(ctx)
	if err == nil {
		err = d.upload(ctx, u, &o)
	}
	if err == nil {
		d.change.Kind = plan.KindUpload
		r, err = d.ask(ctx, requestAnnounce, &request{Change: &d.change})
	}
	if err == nil {
		err = d.sendFiles(ctx) // once more: see fileObject.Alarm
	}
	if err != nil {
		return "", nil, fmt.Errorf("cannot upload a version of %s: %w", u.Worker, err)
	}
	return plan.VersionOf(d.change.Code.Manifest), append(d.result.Warnings, r.Warnings...), nil
}

// Reopen returns a version that List names as an Upload, without fetching its code or assets. Any
// Sender may deploy the result. Of the fields that are part of a version, only changes of External
// and Migrations have an effect.
//
// sum is a SHA-256 hash of the version without those settings that reach Cloudflare apart from the
// code: triggers, migrations, and the settings of its workflows.
func Reopen(ctx context.Context, s Sender, worker string,
	v *plan.Version) (_ *Upload, sum string, _ error) {
	m, err := (&asker{sender: s}).manifest(ctx, v.Manifest)
	if err != nil {
		return nil, "", err
	}
	u := &Upload{Worker: worker, reopened: m, Engine: cmp.Or(m.Engine, program.QuickJS),
		Vars: m.Vars, Required: m.Required, Bindings: m.Bindings, Local: m.Local,
		External: slices.Clone(m.External), Migrations: m.Migrations, Declared: m.Declared,
		Compat: m.settings(), ExportNames: v.Exports}
	u.Exports.Classes = slices.Sorted(maps.Values(v.Classes))
	bare := *m
	bare.Migrations, bare.External = nil, nil
	for _, b := range m.External {
		if b.DeclaresWorkflow() {
			b.Props = ""
		}
		if b.Kind != binding.Cron && b.Kind != binding.Consumer {
			bare.External = append(bare.External, b)
		}
	}
	b, err := json.Marshal(&bare)
	return u, hashOf(b), err
}

// addReopened adds only a manifest. The version that was reopened keeps the other files.
func (p *packed) addReopened(u *Upload) error {
	m := *u.reopened
	m.External, m.Migrations = u.External, u.Migrations
	b, err := json.Marshal(&m)
	p.manifest = p.add(b)
	return err
}
