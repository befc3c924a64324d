package plan

import (
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// Limits of a table.
const (
	MaxWorkers   = 512
	MaxVersions  = 20        // of each Worker; also the length of its history
	MaxVariables = 256 << 10 // bytes of a Worker's secrets and variables, with their names
	MaxClasses   = 4096      // including deleted ones
	MaxMessage   = 1024      // bytes
	MaxHosts     = 100       // of each Worker
)

// Format is that of each table that is written. A higher one cannot be read. Stored tables may have
// format 1, without external bindings, or 2, without patterns and running workflows.
const Format = 3

// Table says what a cluster runs. It and its parts are stored and sent under the names in the tags,
// so those never change. Times are Unix milliseconds.
type Table struct {
	Head    Head               `json:"head"`
	Names   Names              `json:"names"`
	Workers map[string]*Worker `json:"workers"`
	// Pending are all computed from the table of this number. The oldest is first.
	Pending []*Pending `json:"pending"`
}

// Head orders tables.
type Head struct {
	Format   int    `json:"format"`
	Number   uint64 `json:"number"`   // counts deployments
	Revision uint64 `json:"revision"` // counts all changes, also announcements
	// Done are the IDs of the last deployments. The last is that of Number.
	Done []string `json:"done"`
}

// Names is the part of a table that stored objects depend on. It has no code, and none of a
// Worker's secrets, so an export has it for readers too.
type Names struct {
	Classes map[string]Class `json:"classes"` // by their names in the cluster; see FinishRemoval
	// Tags has the tag of each Worker's last migration, and its Settings: see suffixSockets.
	Tags map[string]string `json:"tags"`
	// OldIDs are the classes that accept imported IDs from Cloudflare, even before they are deployed.
	OldIDs []string `json:"old_ids,omitempty"`
}

// Class is a name in the cluster.
type Class struct {
	Worker   string `json:"worker"` // empty: a Go class that a binding names
	Export   string `json:"export"` // its name in the Worker's code
	Secret   []byte `json:"secret"` // makes the text of its IDs
	Deleted  bool   `json:"deleted"`
	Implicit bool   `json:"implicit"` // a binding has created it, and no migration yet
}

// Worker is a deployed project.
type Worker struct {
	Name string `json:"name"`
	// Hosts are routes, as CleanHosts returns them. Without any, the Worker gets all other
	// requests, unless it is private.
	Hosts []string `json:"hosts"`
	// FollowsFile says that each deployment takes Hosts from the routes of its Wrangler file.
	FollowsFile bool `json:"follows_file,omitempty"`
	// Routes are the routes of that file that have an effect, as it has them, sorted. Unlike Hosts,
	// they tell a custom domain, which has no slash, from a route.
	Routes []string `json:"routes,omitempty"`
	// Unplaced says that the Worker is private only because no deployment has named its address.
	Unplaced bool `json:"unplaced,omitempty"`
	// Private says that the Worker has no address: only bindings reach it.
	Private bool `json:"private,omitempty"`
	// Exposed says why the Worker is the default, though its project asks for no address.
	Exposed Exposure `json:"exposed,omitempty"`
	// Secrets belong to no version. So a rollback does not bring back one that has leaked.
	Secrets  map[string]string `json:"secrets"`
	Versions []Version         `json:"versions"` // the one that was deployed last is last
	Split    Split             `json:"split"`
	Previous string            `json:"previous"` // the version that had 100 % before Split.Stable
	Era      int               `json:"era"`      // counts the deployments that had a migration
	History  []Deployment      `json:"history"`  // the newest is last
	// Omitted are the names of secrets whose values an export has left out, sorted. Code cannot read
	// them until they are set again.
	Omitted []string `json:"omitted_secrets,omitempty"`
	// Uploads are the last versions of KindUpload, the newest last.
	Uploads []Version `json:"uploads,omitempty"`
	// ForPreview says that the Worker has only secrets, all set with --preview.
	ForPreview bool `json:"for_preview,omitempty"`
}

// Split says which versions run.
type Split struct {
	Stable  string `json:"stable"` // empty: the Worker has only secrets so far
	Next    string `json:"next"`   // empty: Stable has 100 %
	Percent int    `json:"percent"`
}

// Version is a Worker's code with its configuration.
type Version struct {
	ID       string `json:"id"`       // the first digits of Manifest
	Manifest string `json:"manifest"` // the hash of the file that names all its other files
	By       string `json:"by"`
	At       int64  `json:"at"`
	Message  string `json:"message"`
	Tag      string `json:"tag,omitempty"`
	Era      int    `json:"era"`

	Classes  map[string]string `json:"classes"`  // their names in the code, by those in the cluster
	Bindings map[string]string `json:"bindings"` // names in the cluster, by those in env
	Required []string          `json:"required"` // secrets
	VarBytes int               `json:"var_bytes"`

	// Of External, only consumers and workflows have Props.
	External []binding.Binding `json:"external,omitempty"`
	// Exports are all names that the code exports. If it is empty, they are unknown.
	Exports []string `json:"exports,omitempty"`
	// Shelved is its place in Worker.Versions, from 1, if it was stored among the uploads.
	Shelved int `json:"shelved,omitempty"`
}

// Deployment is an entry of a Worker's history.
type Deployment struct {
	Number  uint64 `json:"number"`
	Kind    Kind   `json:"kind"`
	Secret  string `json:"secret"` // its name
	By      string `json:"by"`
	At      int64  `json:"at"`
	Message string `json:"message"`
	Split   Split  `json:"split"`
	// Delay is how many milliseconds older instances may go on.
	Delay int64 `json:"delay,omitempty"`
}

// Pending is a deployment that is announced.
type Pending struct {
	ID      string   `json:"id"`
	Expires int64    `json:"expires"`
	Worker  *Worker  `json:"worker"`
	Names   Names    `json:"names"`
	Alone   bool     `json:"alone"` // all other Workers go, except those in Keep
	Keep    []string `json:"keep,omitempty"`
	Hides   string   `json:"hides,omitempty"` // another Worker, which the switch makes private
	// Removes are Workers that go with their data.
	Removes []string `json:"removes,omitempty"`

	Deleted  []string `json:"deleted"` // classes, by their names in the cluster
	Warnings []string `json:"warnings"`
	// Orphaned are the classes of the workflows that no Worker runs after the switch.
	Orphaned []string `json:"orphaned,omitempty"`
}

// removes reports whether the switch removes another Worker.
func (p *Pending) removes(worker string) bool {
	return p.Alone && !slices.Contains(p.Keep, worker) || slices.Contains(p.Removes, worker)
}

// Version returns a version that is kept, or nil.
func (w *Worker) Version(id string) *Version {
	if i := slices.IndexFunc(w.Versions, func(v Version) bool { return v.ID == id }); i >= 0 {
		return &w.Versions[i]
	}
	return nil
}

// Running returns the stable version, and then the next one if there is a split.
func (w *Worker) Running() (all []*Version) {
	for _, id := range []string{w.Split.Stable, w.Split.Next} {
		if v := w.Version(id); v != nil {
			all = append(all, v)
		}
	}
	return all
}

// FindNumber returns the number of the Worker's last deployment, or 0.
func (w *Worker) FindNumber() uint64 {
	if len(w.History) == 0 {
		return 0
	}
	return w.History[len(w.History)-1].Number
}

// Manifests returns those of all versions that are kept, uploaded or announced, sorted. No other
// file is needed.
func (t *Table) Manifests() (all []string) {
	workers := slices.Collect(maps.Values(t.Workers))
	for _, p := range t.Pending {
		workers = append(workers, p.Worker)
	}
	for _, w := range workers {
		for _, v := range slices.Concat(w.Versions, w.Uploads) {
			all = append(all, v.Manifest)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Redacted returns the table without secrets and announcements. The names of secrets stay.
func (t *Table) Redacted() *Table {
	out := &Table{Head: t.Head, Names: t.Names.clone(), Workers: map[string]*Worker{}}
	out.Names.Tags = t.Names.RedactedTags()
	for name, c := range out.Names.Classes {
		c.Secret = nil
		out.Names.Classes[name] = c
	}
	for name, w := range t.Workers {
		out.Workers[name] = w.clone()
		for secret := range w.Secrets {
			out.Workers[name].Secrets[secret] = ""
		}
	}
	return out
}

func (w *Worker) clone() *Worker {
	c := *w
	c.Secrets, c.Versions, c.History = clone(w.Secrets), slices.Clone(w.Versions),
		slices.Clone(w.History)
	return &c
}

func (n Names) clone() Names {
	return Names{clone(n.Classes), clone(n.Tags), slices.Clone(n.OldIDs)}
}

// clone never returns nil.
func clone[V any](m map[string]V) map[string]V {
	c := make(map[string]V, len(m))
	maps.Copy(c, m)
	return c
}

func keys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

func last[T any](s []T, n int) []T { return s[max(0, len(s)-n):] }
