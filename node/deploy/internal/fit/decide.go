package fit

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// Request has the fields of deploy.Upload and deploy.Options that the decision depends on.
type Request struct {
	Worker          string
	Engine          program.Engine
	External, Local []binding.Binding
	Missing         map[string]string
	ExportNames     []string
	Routes          []string
	RoutesOf        string
	Hosts           []string
	Secrets         map[string]string

	HasWasm, OnlyRoutes, AllowMissing, Dev, Auxiliary bool
}

// Decision replaces some fields of a Request.
type Decision struct {
	Engine     program.Engine
	External   []binding.Binding
	Local      []binding.Binding
	Missing    map[string]string
	Hosts      []string
	OnlyRoutes bool
	// Routes are those that the table's owner gets.
	Routes []string
	// Expected are the routes that the user may expect the Worker to have afterwards.
	Expected []string
	// Whole says that the version gets 100 %, whatever was asked for.
	Whole    bool
	Warnings []string
}

// draft is a Decision that is being made. The first refusal counts.
type draft struct {
	Decision
	c   *Cluster
	q   *Request
	w   *plan.Worker // as it is deployed; not nil
	err error
}

func (d *draft) fail(err error) { d.err = cmp.Or(d.err, err) }

func (d *draft) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(d.Warnings, text) {
		d.Warnings = append(d.Warnings, text)
	}
}

func (d *draft) isNew() bool { return d.w.Split.Stable == "" }

// ChooseEngine returns the engine that a Request gets.
func ChooseEngine(t *plan.Table, q *Request) program.Engine {
	if q.Engine == "" && q.HasWasm {
		return program.V8
	}
	return cmp.Or(q.Engine, t.FindEngine(q.Worker))
}

// Decide returns what the cluster gets, or refuses the deployment. It changes neither argument.
func Decide(c *Cluster, q *Request) (Decision, error) {
	d := draft{c: c, q: q, w: cmp.Or(c.Table.Workers[q.Worker], new(plan.Worker))}
	d.Decision = Decision{Engine: ChooseEngine(c.Table, q), External: q.External,
		Local: q.Local, Missing: maps.Clone(q.Missing), Hosts: q.Hosts, OnlyRoutes: q.OnlyRoutes}

	if d.Engine == program.V8 {
		d.fail(c.CheckV8())
	}
	d.fitAuxiliary()
	d.fitRoutes()
	d.checkLocal()
	d.fitWorkflows()
	d.checkMissing()

	return d.Decision, d.err
}
