package fit

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

func (d *draft) fitWorkflows() {
	for _, b := range d.External {
		if !b.DeclaresWorkflow() {
			continue
		}
		if limit := b.ReadWorkflowSettings().Limit; limit > 0 && limit < len(d.c.Members) {
			d.warn("the workflow %s has a concurrency.limit of %d, but each of the %d nodes runs "+
				"at least one run; to keep runs apart, let them take a lock from an object",
				b.Target, limit, len(d.c.Members))
		}
	}

	if d.q.AllowMissing && !d.q.Dev {
		d.omitUnfitWorkflows()
	}
}

// omitUnfitWorkflows makes --allow-missing cover the new workflows that the table would refuse,
// such as those of two environments with one workflow name.
func (d *draft) omitUnfitWorkflows() {
	code := &plan.Code{External: d.External, ExportNames: d.q.ExportNames}
	for _, m := range d.c.Members {
		code.GoClasses = append(code.GoClasses, m.Classes...)
	}

	unfit := d.c.Table.FindUnfitWorkflows(d.q.Worker, code)
	for _, name := range slices.Sorted(maps.Keys(unfit)) {
		d.warn("%v", unfit[name])
		d.omitWorkflow(name)
	}
}

// omitWorkflow turns the bindings of a workflow into missing ones.
func (d *draft) omitWorkflow(name string) {
	var kept []binding.Binding
	for _, b := range d.External {
		switch {
		case b.Kind != binding.Workflow || b.Target != name:
			kept = append(kept, b)
		case b.Name == "":
		case d.Missing == nil:
			d.Missing = map[string]string{b.Name: string(b.Kind)}
		default:
			d.Missing[b.Name] = string(b.Kind)
		}
	}
	d.External = kept
}

// checkLocal checks what each process provides by itself.
func (d *draft) checkLocal() {
	for _, b := range d.q.Local {
		switch b.Kind {
		case binding.AI:
			d.warnOfAI(b)
		case binding.Hyperdrive:
			d.warnOfHyperdrive(b)
		case binding.Loader:
			d.checkLoader(b)
		case binding.SendEmail:
			d.checkRelay(b)
		}
	}
}

// checkRelay treats a send_email binding as missing unless each member that answers has a relay.
// The version keeps the binding, so it works as soon as a process gets one.
func (d *draft) checkRelay(b binding.Binding) {
	i := slices.IndexFunc(d.c.Members, func(m Member) bool { return !m.Silent && !m.HasRelay })
	if i < 0 {
		return
	}

	why := fmt.Sprintf("%s is undefined in env, because %s has no relay; pass --email-relay and "+
		"--email-domains to all nodes and gateways", b.Describe(), d.c.Members[i].Name)
	if d.q.AllowMissing || d.q.Dev {
		d.warn("%s", why)
	} else {
		d.fail(fmt.Errorf("%s, or pass --allow-missing to deploy without it", why))
	}
}

// checkLoader refuses a Worker loader unless each member that answers can confine loaded code.
// With --allow-missing, the version lacks the binding instead.
func (d *draft) checkLoader(b binding.Binding) {
	i := slices.IndexFunc(d.c.Members, func(m Member) bool {
		return !m.Silent && (!m.KnowsLoaders || m.NoLoaders != "")
	})
	if i < 0 {
		return
	}

	// A node of the previous release drops KnowsLoaders from all answers that it passes on.
	m := d.c.Members[i]
	if !slices.ContainsFunc(d.c.Members, func(m Member) bool { return m.KnowsLoaders }) {
		m.Name = "a member"
	}
	why := fmt.Sprintf("cannot provide %s: %s %s", b.Describe(), m.Name,
		cmp.Or(m.NoLoaders, "runs the previous version; upgrade all members"))
	if !d.q.AllowMissing {
		d.fail(fmt.Errorf("%s, or pass --allow-missing to deploy without the binding", why))
		return
	}

	d.warn("%s", why)
	d.Local = slices.DeleteFunc(slices.Clone(d.Local), func(x binding.Binding) bool { return x == b })
	if d.Missing == nil {
		d.Missing = map[string]string{}
	}
	d.Missing[b.Name] = string(b.Kind)
}

// warnOfAI only warns, since many projects have the binding for one feature among others.
func (d *draft) warnOfAI(b binding.Binding) {
	lacksServer := func(m Member) bool { return !m.Silent && !m.HasAI }
	if i := slices.IndexFunc(d.c.Members, lacksServer); i >= 0 {
		d.warn("%s has no server at %s, so each run throws; pass --ai-server and --ai-model to "+
			"node, gateway or dev", b.Describe(), d.c.Members[i].Addr)
	}
}

// warnOfHyperdrive only warns: the secret may follow the first deployment.
func (d *draft) warnOfHyperdrive(b binding.Binding) {
	secrets := d.q.Secrets
	if secrets == nil {
		secrets = d.w.Secrets
	}
	if d.c.Offline || binding.FindHyperdriveSecret(b.Name, secrets) != "" {
		return
	}

	remedy := "run `ringfence secret put " + binding.HyperdrivePrefix + b.Name + "`"
	if d.q.Dev {
		remedy = "set its localConnectionString"
	}
	d.warn("%s has no connection string, so each use throws; %s", b.Describe(), remedy)
}

// checkMissing refuses the bindings that Ringfence lacks, or warns of them.
func (d *draft) checkMissing() {
	var lacks []binding.Lack
	var names []string
	for _, name := range slices.Sorted(maps.Keys(d.Missing)) {
		lacks = append(lacks, binding.LackBinding(name, d.Missing[name]))
		names = append(names, name+" ("+d.Missing[name]+")")
	}

	if !d.q.AllowMissing && !d.q.Dev {
		d.fail(binding.CheckLacks(lacks, "pass --allow-missing"))
	}
	if len(names) > 0 {
		d.warn("not supported, and so undefined in env: %s", strings.Join(names, ", "))
	}
}
