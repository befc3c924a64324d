package editor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport"
)

// Editor serves one node. Its methods are safe for concurrent use. They check no rights, and send
// requests with those of the node.
type Editor struct {
	cluster  deploy.Sender
	bundler  deploy.Bundler
	preview  deploy.Previewer
	building chan struct{} // semaphore: a version may have hundreds of megabytes of assets

	// Web is a URL with the scheme and the port at which visitors reach this node, or "".
	Web string
}

// New returns the Editor of a node. b and p are nil without --workers.
func New(cluster deploy.Sender, b deploy.Bundler, p deploy.Previewer) *Editor {
	return &Editor{cluster: cluster, bundler: b, preview: p, building: make(chan struct{}, 1)}
}

var errNoEngine = errors.New("this node runs without --workers; use the console of one with it")

// Listing is all that the right See shows. It has no code, and no value of a secret.
type Listing struct {
	Number    uint64    `json:"number"` // of the newest table
	Workers   []Worker  `json:"workers"`
	Processes []Process `json:"processes"`
	Uncounted []string  `json:"uncounted"` // empty; scripts may read it

	OldGateways []string `json:"old_gateways"` // empty; scripts may read it
	Web         string   `json:"web"`          // see Editor.Web
}

// Worker is a deployed project.
type Worker struct {
	Name     string     `json:"name"`
	Hosts    []string   `json:"hosts"`
	Private  bool       `json:"private"` // it has no address
	Secrets  []string   `json:"secrets"` // their names
	Split    plan.Split `json:"split"`
	Previous string     `json:"previous"` // the version that had 100 % before Split.Stable
	Versions []Version  `json:"versions"` // the newest is first
	Stores   []Store    `json:"stores"`
	History  []Change   `json:"history"` // the newest is first
	Classes  []string   `json:"classes"` // including those of its workflows' runs
	deploy.Updates
}

// Version says who has last deployed one.
type Version struct {
	ID      string `json:"id"`
	By      string `json:"by"`
	At      int64  `json:"at"` // Unix milliseconds
	Message string `json:"message"`

	Engine program.Engine `json:"engine"`
}

// Change is a deployment in a Worker's history.
type Change struct {
	Kind  plan.Kind  `json:"kind"`
	At    int64      `json:"at"` // Unix milliseconds
	By    string     `json:"by"`
	Split plan.Split `json:"split"`
}

// Process is a node or gateway that follows the table.
type Process struct {
	Name   string                `json:"name"`
	Number uint64                `json:"number"` // of the table that it runs
	Runs   map[string]plan.Split `json:"runs"`   // by Worker, as far as the histories reach
}

// List returns the Workers, and what each process runs.
func (e *Editor) List(ctx context.Context) (*Listing, error) {
	o, err := deploy.ReadOverview(ctx, e.cluster)
	if err != nil {
		return nil, err
	}
	t := o.Table
	l := &Listing{t.Head.Number, []Worker{}, []Process{}, []string{}, []string{}, e.Web}
	for _, name := range slices.Sorted(maps.Keys(t.Workers)) {
		w := t.Workers[name]
		shown := Worker{name, append([]string{}, w.Hosts...), w.Private,
			append([]string{}, slices.Sorted(maps.Keys(w.Secrets))...), w.Split, w.Previous,
			[]Version{}, listStores(w), []Change{},
			append([]string{}, t.OwnClasses(&plan.Scope{Workers: []string{name}})...),
			o.DescribeUpdates(name)}
		for _, v := range slices.Backward(w.Versions) {
			by, at := lastDeployment(w, &v)
			shown.Versions = append(shown.Versions,
				Version{v.ID, by, at, v.Message, t.Names.FindEngine(name, v.ID)})
		}
		for _, d := range slices.Backward(w.History) {
			shown.History = append(shown.History, Change{d.Kind, d.At, d.By, d.Split})
		}
		l.Workers = append(l.Workers, shown)
	}
	for _, r := range o.Reports {
		p := Process{r.Process, r.Number, map[string]plan.Split{}}
		for name, w := range t.Workers {
			for _, d := range w.History {
				if d.Number <= r.Number {
					p.Runs[name] = d.Split
				}
			}
		}
		l.Processes = append(l.Processes, p)
	}
	return l, nil
}

// lastDeployment returns who has last deployed v, and when. The version itself has the author and
// time of its first deployment, but the message of its last.
func lastDeployment(w *plan.Worker, v *plan.Version) (by string, at int64) {
	for _, d := range slices.Backward(w.History) {
		if d.Kind == plan.KindDeploy && cmp.Or(d.Split.Next, d.Split.Stable) == v.ID {
			return d.By, d.At
		}
	}
	return v.By, v.At
}

// Draft is a version with changes.
type Draft struct {
	Worker  string `json:"worker"`
	Version string `json:"version"`
	// Changes has the whole text of files, by name. null removes one.
	Changes map[string]*string `json:"changes"`
}

func (e *Editor) find(ctx context.Context, d *Draft) (*plan.Worker, *plan.Version, error) {
	t, _, err := deploy.List(ctx, e.cluster)
	if err != nil {
		return nil, nil, err
	}
	w := cmp.Or(t.Workers[d.Worker], &plan.Worker{})
	v := w.Version(d.Version)
	if v == nil {
		return nil, nil, transport.Refuse(transport.CodeGone, "cannot find version %.64q of the "+
			"Worker %.255q; only the last %d are kept", d.Version, d.Worker, plan.MaxVersions)
	}
	return w, v, nil
}

var errNoSources = errors.New("cannot show this version: it has only assets, or its sources were " +
	"too large to store; change the project, and run `deploy`")

func (e *Editor) sources(ctx context.Context, d *Draft) (*plan.Worker, *deploy.Sources, error) {
	w, v, err := e.find(ctx, d)
	if err != nil {
		return nil, nil, err
	}
	s, err := deploy.DownloadSources(ctx, e.cluster, v)
	if err == nil && s == nil {
		err = errNoSources
	}
	return w, s, err
}

// Project is a version's own files.
type Project struct {
	Entry    string             `json:"entry"`
	ReadOnly bool               `json:"read_only"`
	Files    map[string]*string `json:"files"` // with LF, and no BOM; null: binary, or too large
	Split    plan.Split         `json:"split"` // of this moment
	// Edited names the files that the editor has changed since the project was deployed.
	Edited []string `json:"edited"`
}

// Files returns a version's own files, without d.Changes.
func (e *Editor) Files(ctx context.Context, d *Draft) (*Project, error) {
	w, s, err := e.sources(ctx, d)
	if err != nil {
		return nil, err
	}
	p := &Project{s.Entry, s.ReadOnly, map[string]*string{}, w.Split,
		append([]string{}, slices.Sorted(maps.Keys(s.Project))...)}
	for name, in := range s.Inputs {
		if in.Own && isText(in) {
			p.Files[name] = new(plain(string(in.Content)))
		} else if in.Own {
			p.Files[name] = nil
		}
	}
	return p, nil
}

// Patch returns a patch from the project to the version with d.Changes.
func (e *Editor) Patch(ctx context.Context, d *Draft) (map[string]string, error) {
	_, s, err := e.sources(ctx, d)
	if err != nil {
		return nil, err
	}
	changed, err := contents(s, d.Changes)
	return map[string]string{"patch": s.Patch(changed)}, err
}

// build bundles a draft, and passes the result to use.
func (e *Editor) build(ctx context.Context, d *Draft, use func(*deploy.Upload) error) error {
	if e.bundler == nil {
		return errNoEngine
	}
	select {
	case e.building <- struct{}{}:
		defer func() { <-e.building }()
	case <-ctx.Done():
		return transport.Refuse(transport.CodeBusy, "this node is bundling other code; try again")
	}
	_, v, err := e.find(ctx, d)
	if err != nil {
		return err
	}
	u, err := deploy.Download(ctx, e.cluster, d.Worker, v)
	if err != nil {
		return err
	}
	if u.Sources == nil {
		return errNoSources
	}
	changed, err := contents(u.Sources, d.Changes)
	if err != nil {
		return err
	}
	u.Exports.Classes = slices.Sorted(maps.Values(v.Classes))
	if len(changed) > 0 {
		project := u.Sources.Originals(changed)
		if u, err = e.bundler.Rebundle(ctx, u, changed); err != nil {
			return err
		}
		u.Sources.Project = project
	}
	return use(u)
}

// Deployment asks to deploy a draft, or to send all to its version.
type Deployment struct {
	Draft
	// Over is the Worker's split when the edit began. With another one, the deployment is refused.
	Over    *plan.Split `json:"over"`
	Percent *int        `json:"percent"` // null: 100
	Message string      `json:"message"`
}

// Deployed describes a deployment that is complete.
type Deployed struct {
	Version  string     `json:"version"`
	Split    plan.Split `json:"split"`
	Warnings []string   `json:"warnings"`
}

// Deploy deploys a draft in the name of by.
func (e *Editor) Deploy(ctx context.Context, by string, d *Deployment) (*Deployed, error) {
	if d.Over == nil {
		return nil, errors.New(`cannot deploy: the request lacks "over"; send the "split" that ` +
			"came with the files")
	}

	// An older version brings its own migrations or exports, which would change today's classes.
	w, v, err := e.find(ctx, &d.Draft)
	if err != nil {
		return nil, err
	} else if v.Era != w.Era {
		return nil, fmt.Errorf("cannot deploy: a migration has changed the classes since version "+
			"%s; edit the version that runs now", v.ID)
	}

	var r *deploy.Result
	err = e.build(ctx, &d.Draft, func(u *deploy.Upload) (err error) {
		// Whoever deployed the version has accepted what it lacks, and an edit adds no binding.
		r, err = deploy.Deploy(ctx, e.cluster, u, deploy.Options{By: by, Message: d.Message,
			Percent: d.Percent, Over: d.Over, AllowMissing: true, GuardsRuns: true})
		return err
	})
	if errors.Is(err, deploy.ErrHarmsRuns) {
		err = fmt.Errorf("%w; correct the code, or apply the patch and run `deploy --yes`", err)
	}
	return deployed(r, err)
}

// Rollback sends all to d.Version in the name of by.
func (e *Editor) Rollback(ctx context.Context, by string, d *Deployment) (*Deployed, error) {
	if d.Version == "" {
		return nil, errors.New(`cannot roll back: the request lacks "version"`)
	}
	r, err := deploy.Rollback(ctx, e.cluster, d.Worker, d.Version,
		deploy.Options{By: by, Message: d.Message, Over: d.Over, GuardsRuns: true})
	if errors.Is(err, deploy.ErrHarmsRuns) {
		err = fmt.Errorf("%w; if you intend that, run `rollback %s --name %s --yes`", err, d.Version,
			d.Worker)
	}
	return deployed(r, err)
}

func deployed(r *deploy.Result, err error) (*Deployed, error) {
	if err != nil {
		return nil, err
	}
	d := &Deployed{r.Version, r.Split, append([]string{}, r.Warnings...)}
	for _, process := range r.Without {
		d.Warnings = append(d.Warnings, fmt.Sprintf("%s has not switched yet", process))
	}
	return d, nil
}
