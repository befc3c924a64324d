package deploy

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/internal/fit"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

// Options are those of a deployment. All but the first six count only for Deploy.
type Options struct {
	By      string // who deploys; with certificates, the cluster takes the name in the sender's
	Message string
	// Over, if not nil, is the split that the Worker must still have.
	Over *plan.Split
	// After, if not 0, is the number that the Worker's last deployment must still have.
	After uint64
	// Preview refuses a change of secrets, or a removal, unless the Worker is a preview or its name
	// is unused.
	Preview bool
	// GuardsRuns refuses code that would repeat steps of unfinished runs, or break them. See
	// ErrHarmsRuns.
	GuardsRuns bool

	Percent      *int     // nil: 100
	Hosts        []string // routes; nil: the file's, or as before; only plan.NoHost: no address
	Routes       bool     // the Worker gets Upload.Routes and nothing else, and follows its file
	AllowMissing bool
	Sockets      plan.Sockets   // empty: as before
	Delay        *time.Duration // if not nil, it replaces Upload.MaxDelay for this deployment alone
	// Dev is for `dev`: missing bindings, missing secrets and classes that are gone give warnings,
	// and all other Workers are removed, except those in Keep.
	Dev  bool
	Keep []string
	// Secrets, if not nil, replace all secrets of the Worker.
	Secrets map[string]string
	// MoreSecrets are set in the same deployment, and the others stay.
	MoreSecrets map[string]string
	// KeepsAddress leaves the address to a later deployment. A new Worker is private until then.
	KeepsAddress bool
	Tag          string // of the version
	Amends       bool   // see plan.Code

	// Together says that the command deploys other Workers too, of which Following come after this
	// one. If this one is unchanged, it stays at 100 %.
	Together  bool
	Following []string
	// Auxiliary gives a new Worker 100 %, and only its routes. It excludes Hosts and Routes.
	Auxiliary bool

	// EmailAddresses, if not nil, replace those of the Worker and of the Upload. One that the
	// Worker cannot have fails the deployment.
	EmailAddresses []string
	// TakeEmailFrom names a Worker whose addresses may move to this one.
	TakeEmailFrom string
}

// Result describes a deployment that is complete.
type Result struct {
	Worker  string
	Version string // the next one in a split, and otherwise the stable one
	Split   plan.Split
	Table   uint64 // its number
	Sent    int    // files that the cluster lacked
	Private bool   // the Worker has no address
	// Engine is that of Version. Only Deploy sets EngineBefore, which the Worker had until then.
	Engine, EngineBefore program.Engine
	// Hosts are those of plan.Worker.
	Hosts []string
	// EmailAddresses are those whose mail the Worker gets.
	EmailAddresses []string
	// URL is that of the Worker's own host, or else of a preview's --host. It may be empty.
	URL string
	// ACME says that a node orders certificates for the hosts.
	ACME bool
	// Delay is how long busy objects may stay on older code.
	Delay time.Duration
	// Withdrawn are the versions with classes that no longer run.
	Withdrawn []plan.Withdrawn

	// Workflows has the classes of those that it declares or binds, by their names.
	Workflows map[string]string

	Classes  map[string]string // the names in the cluster, by the names in the code
	Stores   map[string]string // Class/Key, by the names of their bindings
	Deleted  []string          // names in the cluster that are no longer served
	Without  []string          // the processes that did not report in time
	Warnings []string
}

// ErrInDoubt is in the error of a deployment that may be complete. After any other error, nothing
// has changed.
var ErrInDoubt = errors.New("the switch may have happened; look at the deployments")

const (
	// WaitTime is how long a deployment waits for processes to load it, and again to switch.
	WaitTime  = 30 * time.Second
	abortTime = 5 * time.Second
	uploaders = 16

	lacksWorkers = "runs without --workers; start it with that flag, from a program that imports " +
		"github.com/ringfence/ringfence/cmd/workers"
)

// Deploy uploads what the cluster lacks, and switches to the new version. Like the other
// deployments, it returns when all processes that answer have switched.
func Deploy(ctx context.Context, s Sender, u *Upload, o Options) (*Result, error) {
	d := newDeployment(s, plan.KindDeploy, u.Worker, &o)
	return d.run(ctx, "deploy "+u.Worker, func() error { return d.upload(ctx, u, &o) })
}

// Rollback sends all to the version that begins with the given digits. Without digits, that is the
// one that had 100 % before. Storage and secrets stay as they are.
func Rollback(ctx context.Context, s Sender, worker, version string, o Options) (*Result, error) {
	d := newDeployment(s, plan.KindRollback, worker, &o)
	d.change.Version = version
	return d.run(ctx, "roll back "+worker, d.change.Check)
}

// Undeploy removes a Worker with its versions and secrets, unless it is bound or has classes.
func Undeploy(ctx context.Context, s Sender, worker string, o Options) (*Result, error) {
	d := newDeployment(s, plan.KindUndeploy, worker, &o)
	return d.run(ctx, "undeploy "+worker, d.change.Check)
}

// PutSecret sets a secret of a Worker, which need not be deployed yet.
func PutSecret(ctx context.Context, s Sender, worker, name, value string,
	o Options) (*Result, error) {
	d := newDeployment(s, plan.KindPutSecret, worker, &o)
	d.change.Secret, d.change.Value = name, value
	return d.run(ctx, "set the secret of "+worker, func() error {
		if len(value) > plan.MaxVariables {
			return fmt.Errorf("it has %d bytes, and at most %d KiB are allowed", len(value),
				plan.MaxVariables>>10)
		}
		return d.change.Check()
	})
}

// DeleteSecret removes a secret of a Worker.
func DeleteSecret(ctx context.Context, s Sender, worker, name string, o Options) (*Result, error) {
	d := newDeployment(s, plan.KindDeleteSecret, worker, &o)
	d.change.Secret = name
	return d.run(ctx, "delete the secret of "+worker, d.change.Check)
}

// ChangeSecrets sets several secrets of a Worker in one deployment. A nil value deletes one.
func ChangeSecrets(ctx context.Context, s Sender, worker string, secrets map[string]*string,
	o Options) (*Result, error) {
	d := newDeployment(s, plan.KindBulkSecrets, worker, &o)
	d.change.Secrets = secrets
	return d.run(ctx, "change the secrets of "+worker, d.change.Check)
}

// List returns the table, in which all secrets are empty, and what each process runs.
func List(ctx context.Context, s Sender) (*plan.Table, []plan.Report, error) {
	o, err := ReadOverview(ctx, s)
	if err != nil {
		return nil, nil, err
	}
	return o.Table, o.Reports, nil
}

// ReadOverview returns what List does, and how far the updates of objects have come.
func ReadOverview(ctx context.Context, s Sender) (*Overview, error) {
	return readOverview(ctx, s, &request{})
}

// ListBrief is List for a caller that needs the past of at most one Worker: see plan.Table.Brief.
func ListBrief(ctx context.Context, s Sender, except string) (*plan.Table, error) {
	o, err := readOverview(ctx, s, &request{Brief: true, Worker: except})
	if err != nil {
		return nil, err
	}
	return o.Table, nil
}

func readOverview(ctx context.Context, s Sender, q *request) (*Overview, error) {
	r, err := (&asker{sender: s}).ask(ctx, requestList, q)
	if err != nil {
		return nil, fmt.Errorf("cannot list the deployments: %w", err)
	}
	return newOverview(r), nil
}

// deployment is one on its way.
type deployment struct {
	asker
	change  plan.Change
	files   map[string][]byte
	stored  map[string]string // see packed
	members []member
	result  Result

	handlers   []string // of the upload; nil if unknown
	guardsRuns bool

	first       *plan.Worker // of the first announcement
	orphaned    []string     // see plan.Pending
	routes      []string     // of the Wrangler file
	lacksRoutes bool         // there is such a file, and it has none
}

func newDeployment(s Sender, kind plan.Kind, worker string, o *Options) *deployment {
	return &deployment{asker: asker{sender: s}, result: Result{Worker: worker},
		guardsRuns: o.GuardsRuns,
		change: plan.Change{ID: rand.Text(), Kind: kind, Worker: worker, By: o.By,
			Message: o.Message, Over: o.Over, After: o.After, Preview: o.Preview}}
}

func (d *deployment) run(ctx context.Context, what string, prepare func() error) (*Result, error) {
	err := d.checkMembers(ctx)
	if err == nil {
		err = prepare()
	}
	if err == nil {
		err = d.complete(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot %.400s: %w", what, err)
	}
	// The deployment is complete, whatever happens from here on.
	behind, err := d.await(ctx, func(r *response) ([]string, error) {
		return plan.Behind(r.Reports, d.result.Table), nil
	})
	if err != nil {
		d.result.Warnings = append(d.result.Warnings,
			fmt.Sprintf("cannot tell whether all nodes have switched: %v", err))
	}
	d.result.Without = append(d.result.Without, behind...)
	d.warnOfOrphans(ctx)
	d.warnOfEmail(ctx)
	d.warnOfHiddenVars(ctx)
	return &d.result, nil
}

// checkMembers refuses unless every member that answers can run Workers.
func (d *deployment) checkMembers(ctx context.Context) error {
	r, err := d.ask(ctx, requestMembers, &request{})
	if err != nil {
		return err
	}
	var errs []error
	for _, m := range r.Members {
		if !m.Silent && !m.Workers {
			errs = append(errs, fmt.Errorf("node %s at %s %s", m.Node, m.Addr, lacksWorkers))
		}
	}
	d.members = r.Members
	return errors.Join(errs...)
}

func (d *deployment) upload(ctx context.Context, u *Upload, o *Options) error {
	decision, t, err := d.fit(ctx, u, o)
	if err != nil {
		return err
	}
	if err := d.describeCode(*u, o, &decision); err != nil {
		return err
	}

	code := d.change.Code
	if w := t.Workers[u.Worker]; o.Together && w != nil &&
		w.Split.Stable == plan.VersionOf(code.Manifest) {
		code.Percent = 100 // so that the other Workers can be split
	}
	d.result.EngineBefore, d.routes = t.FindEngine(u.Worker), decision.Expected
	d.lacksRoutes = len(u.Routes) == 0 && o.Over == nil && !o.KeepsAddress && !o.Dev

	if err := d.sendFiles(ctx); err != nil {
		return err
	}
	d.warnOfCompat(ctx, t, u)
	if len(d.unexportedClasses(t, code.Exports)) > 0 {
		code.Empty, err = d.emptyClasses(ctx, code.Exports)
	}
	return err
}

// describeCode packs u as it was decided, and sets the Code of the change. It asks no cluster.
func (d *deployment) describeCode(u Upload, o *Options, decision *fit.Decision) error {
	u.Engine, u.External, u.Missing = decision.Engine, decision.External, decision.Missing
	u.Local = decision.Local
	d.result.Warnings = append(d.result.Warnings, decision.Warnings...)

	p, err := u.pack()
	if err != nil {
		return err
	}
	d.files, d.result.Warnings = p.files, append(d.result.Warnings, p.warnings...)
	d.stored = p.stored
	code := &plan.Code{Manifest: p.manifest, Percent: *cmp.Or(o.Percent, new(100)), Dev: o.Dev,
		Bindings: u.Bindings, Required: u.Required, VarBytes: u.varBytes(),
		Exports: u.Exports.Classes, Migrations: u.Migrations, Declared: u.Declared,
		External: u.External, ExportNames: u.ExportNames, PrefersPrivate: u.PrefersPrivate,
		AllowMissing: o.AllowMissing, Keep: o.Keep, MaxDelay: u.MaxDelay.Milliseconds(),
		Routes: decision.Routes, FollowsFile: o.Hosts == nil, OnlyRoutes: decision.OnlyRoutes,
		HasStrategy: u.HasStrategy, Sockets: o.Sockets, AllUpdated: allUpdated}
	if decision.Whole {
		code.Percent = 100
	}
	code.Following, code.Engine, code.WorkersDev = o.Following, u.Engine, u.WorkersDev
	code.Preview = u.Preview
	d.handlers = u.Exports.Handlers
	if code.Email, err = chooseEmail(&u, o); err != nil {
		return err
	}
	code.KeepsAddress, code.Tag, code.Amends = o.KeepsAddress, o.Tag, o.Amends
	d.change.Secrets = map[string]*string{}
	for name, value := range o.MoreSecrets {
		d.change.Secrets[name] = &value
	}
	if o.Delay != nil {
		code.Delay = new(o.Delay.Milliseconds())
	}
	if decision.Hosts != nil {
		code.Hosts = &decision.Hosts
	}
	if o.Secrets != nil {
		code.Secrets = &o.Secrets
	}
	for _, m := range d.members {
		code.GoClasses = append(code.GoClasses, m.Classes...)
		code.Reserved = append(code.Reserved, m.Reserved...)
	}
	code.GoClasses = slices.Compact(slices.Sorted(slices.Values(code.GoClasses)))
	code.Reserved = slices.Compact(slices.Sorted(slices.Values(code.Reserved)))
	d.change.Code = code
	return d.change.Check()
}

func (d *deployment) sendFiles(ctx context.Context) error {
	if err := d.checkStored(ctx); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(uploaders)
	var count atomic.Int64
	for hash, content := range d.files {
		if ctx.Err() != nil {
			break
		}
		g.Go(func() error {
			sent, err := d.putFile(ctx, hash, content, false)
			if sent {
				count.Add(1)
			}
			return err
		})
	}
	stopped := context.Cause(ctx)
	err := g.Wait()
	d.result.Sent += int(count.Load())
	return cmp.Or(err, stopped)
}

func (d *deployment) unexportedClasses(t *plan.Table, exports []string) (names []string) {
	for name, c := range t.Names.Classes {
		if c.Worker == d.change.Worker && !c.Deleted && !slices.Contains(exports, c.Export) {
			names = append(names, name)
		}
	}
	return names
}

// emptyClasses returns the Worker's classes that are not exported, and that have no objects.
func (d *deployment) emptyClasses(ctx context.Context, exports []string) (empty []string, _ error) {
	r, err := d.ask(ctx, requestList, &request{Brief: true, Worker: d.change.Worker})
	if err != nil || r.Table == nil {
		return nil, err
	}
	operator := ops.New(d.sender, []string{r.Node, ""}, askTime)
	for _, name := range d.unexportedClasses(r.Table, exports) {
		page, err := operator.Objects(ctx, ops.ObjectsRequest{Class: name, Limit: 1})
		if err != nil && transport.CodeOf(err) != transport.CodeForbidden {
			return nil, err
		}
		if err == nil && len(page.Objects) == 0 {
			empty = append(empty, name)
		}
	}
	return empty, nil
}

func (d *deployment) describe(p *plan.Pending) {
	r, w := &d.result, p.Worker
	r.Split, r.Version = w.Split, cmp.Or(w.Split.Next, w.Split.Stable)
	r.Deleted, r.Warnings = p.Deleted, append(r.Warnings, p.Warnings...)
	t := &plan.Table{Names: p.Names, Workers: map[string]*plan.Worker{w.Name: w}}
	d.warnOfRoutes(t, w)
	r.EmailAddresses = t.EmailAddresses(w.Name)
	r.URL = d.workerURL(t, w)
	d.describeCertificates(w)
	r.Classes, r.Private, r.Hosts = map[string]string{}, w.Private, w.Hosts
	r.Stores, r.Engine = map[string]string{}, p.Names.FindEngine(w.Name, r.Version)
	r.Workflows, d.orphaned = map[string]string{}, p.Orphaned
	if v := w.Version(r.Version); v != nil {
		r.Stores, r.Workflows = binding.MapStores(v.External), binding.MapWorkflows(v.External)
		for name, export := range v.Classes {
			r.Classes[export] = name
		}
	}
	r.Withdrawn = w.ListWithdrawn()
	d.describeUpdate(p)
}

// await waits until no process is missing, for WaitTime at most. It returns the processes that it
// has given up on, and the members that are dead. It does not wait for those again.
func (d *deployment) await(ctx context.Context,
	missing func(*response) ([]string, error)) ([]string, error) {
	began := time.Now()
	for {
		r, err := d.ask(ctx, requestProgress, &request{ID: d.change.ID})
		if err != nil {
			return nil, err
		}
		var dead []string
		for _, m := range d.members {
			its := func(p plan.Report) bool { return p.Process == m.Node }
			// Gossip needs seconds longer to give up on a node that neither answers nor reports.
			if m.Silent && slices.Contains(r.Unheard, m.Node) {
				r.Reports = slices.DeleteFunc(r.Reports, its)
			}
			if !slices.ContainsFunc(r.Reports, its) {
				dead = append(dead, d.nameOf(m.Node))
			}
		}
		for i := range r.Reports {
			r.Reports[i].Process = d.nameOf(r.Reports[i].Process)
		}
		late, err := missing(r)
		if err != nil {
			return nil, err
		}
		known := func(name string) bool { return slices.Contains(d.result.Without, name) }
		if late = slices.DeleteFunc(late, known); len(late) == 0 || time.Since(began) >= WaitTime {
			return append(late, slices.DeleteFunc(dead, known)...), nil
		}
		pause := min(2*time.Millisecond+time.Since(began)/8, 250*time.Millisecond)
		if sleep.For(ctx, pause) != nil {
			return nil, context.Cause(ctx)
		}
	}
}

func (d *deployment) nameOf(process string) string {
	for _, m := range d.members {
		if m.Node == process {
			return m.name()
		}
	}
	return process
}
