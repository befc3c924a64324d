package fit

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// omit turns some external bindings into missing ones.
func (d *draft) omit(matches func(binding.Binding) bool) {
	var kept []binding.Binding
	for _, b := range d.External {
		switch {
		case !matches(b):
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

func (d *draft) omitWorkflow(name string) {
	d.omit(func(b binding.Binding) bool { return b.Kind == binding.Workflow && b.Target == name })
}

// useStored is use for a feature that the table stores. Once the table has its format, the feature
// may be in use, so --allow-missing no longer drops it.
func (d *draft) useStored(f *feature, what string) bool {
	if d.c.hasFormatOf(f.since) {
		d.fail(d.c.require(f, what))
	}
	return d.use(f, what)
}

func (d *draft) fitBindings() {
	d.omit(func(b binding.Binding) bool { return !d.useStored(bindings, b.Describe()) })
}

func (d *draft) fitWorkflows() {
	for _, name := range slices.Sorted(maps.Keys(binding.MapWorkflows(d.External))) {
		if !d.useStored(workflows, "the workflow "+name) {
			d.omitWorkflow(name)
		}
	}

	for _, b := range d.External {
		switch limit := findRunLimit(b); {
		case limit == 0:
		case !d.use(runLimits, describeRunLimit(b)):
			d.omitWorkflow(b.Target)
		case limit < len(d.c.Members):
			d.warn("the workflow %s has a concurrency.limit of %d, but each of the %d nodes runs "+
				"at least one run; to keep runs apart, let them take a lock from an object",
				b.Target, limit, len(d.c.Members))
		}
	}

	if d.q.AllowMissing && !d.q.Dev {
		d.omitUnfitWorkflows()
	}
}

func findRunLimit(b binding.Binding) int {
	if !b.DeclaresWorkflow() {
		return 0
	}
	return b.ReadWorkflowSettings().Limit
}

func describeRunLimit(b binding.Binding) string {
	return "the concurrency.limit of the workflow " + b.Target
}

// omitUnfitWorkflows makes --allow-missing cover the new workflows that the table would refuse.
// 0.3.0 has deployed such projects with that flag, such as two environments with one workflow name.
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

// checkLocal checks what each process provides by itself.
func (d *draft) checkLocal() {
	mentions := func(text string) bool { return bytes.Contains(d.q.Code, []byte(text)) }
	if mentions(`"cloudflare:sockets"`) || mentions("loadSockets") {
		d.use(tcpSockets, "the module for TCP sockets") // many libraries never connect
	}

	if len(d.q.Local) > 0 {
		d.use(localBindings, d.q.Local[0].Describe())
	} else if mentions(` from "cloudflare:node"`) {
		d.use(localBindings, "the module cloudflare:node")
	}

	for _, b := range d.q.Local {
		switch b.Kind {
		case binding.AI:
			d.warnOfAI(b)
		case binding.Hyperdrive:
			d.warnOfHyperdrive(b)
		case binding.SendEmail:
			d.checkRelay(b)
		}
	}
}

// checkRelay treats a send_email binding as missing unless each member that answers has a relay.
// The version keeps the binding, so it works as soon as a process gets one.
func (d *draft) checkRelay(b binding.Binding) {
	i := slices.IndexFunc(d.c.Members, func(m Process) bool { return !m.Silent && !m.HasRelay })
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

// warnOfAI only warns, since many projects have the binding for one feature among others.
func (d *draft) warnOfAI(b binding.Binding) {
	lacksServer := func(m Process) bool { return !m.Silent && !m.HasAI }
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
