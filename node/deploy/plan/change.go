package plan

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// Kind is what a deployment does.
type Kind string

// The kinds.
const (
	KindDeploy       Kind = "deploy"
	KindRollback     Kind = "rollback"
	KindPutSecret    Kind = "put-secret"
	KindDeleteSecret Kind = "delete-secret"
	KindBulkSecrets  Kind = "bulk-secrets"
	KindUndeploy     Kind = "undeploy"
	// KindUpload is no deployment: see Table.KeepUpload.
	KindUpload Kind = "upload"
)

// Change asks for a deployment.
type Change struct {
	ID      string `json:"id"` // random; the same in each repetition of a request
	Kind    Kind   `json:"kind"`
	Worker  string `json:"worker"`
	By      string `json:"by"`
	Message string `json:"message"`
	// Over, if not nil, is the split that the Worker must still have. The editor sets it.
	Over *Split `json:"over,omitempty"`
	// After, if not 0, is the number that the Worker's last deployment must still have.
	After uint64 `json:"after,omitempty"`
	// Waits asks for ErrQueued while another deployment is in progress.
	Waits bool `json:"waits,omitempty"`

	Code    *Code  `json:"code"`    // of KindDeploy
	Version string `json:"version"` // of KindRollback: its first digits; empty: the one before
	Secret  string `json:"secret"`
	Value   string `json:"value"`
	// Secrets are those that KindBulkSecrets or KindDeploy changes. A nil value deletes one.
	Secrets map[string]*string `json:"secrets,omitempty"`
	// DeletesData makes KindUndeploy begin a Removal.
	DeletesData bool `json:"deletes_data,omitempty"`

	// The table's owner sets these.
	At    int64  `json:"-"`
	Seed  []byte `json:"-"` // random, for the secrets of new classes
	Scope *Scope `json:"-"` // of the sender
	// ConsoleHost is the name that no Worker may claim, or "".
	ConsoleHost string `json:"-"`
	// WorkerBytes is the stored size of all Workers.
	WorkerBytes int `json:"-"`
	// EmptyStores are those of Table.NewStores that have no data.
	EmptyStores []string `json:"-"`
	// Preview refuses the change unless the Worker is a preview, or its name is unused.
	Preview bool `json:"-"`

	offline bool // see Rehearse
}

// Code describes a version whose files are uploaded.
type Code struct {
	Manifest string             `json:"manifest"`
	Percent  int                `json:"percent"`
	Hosts    *[]string          `json:"hosts"`    // nil: as before
	Secrets  *map[string]string `json:"secrets"`  // nil: as before
	Bindings map[string]string  `json:"bindings"` // names in the code, by those in env
	Required []string           `json:"required"`
	VarBytes int                `json:"var_bytes"`
	Tag      string             `json:"tag,omitempty"`
	// Engine is that of the manifest.
	Engine program.Engine `json:"engine,omitempty"`

	External    []binding.Binding `json:"external,omitempty"`
	ExportNames []string          `json:"export_names,omitempty"` // see Version.Exports
	// AllowMissing lets a binding name a class that is not deployed.
	AllowMissing bool `json:"allow_missing,omitempty"`
	// Following are the Workers that the same command deploys next. A binding to one may be open
	// until then.
	Following []string `json:"following,omitempty"`
	// PrefersPrivate says that the project asks for no address: see limitExposure.
	PrefersPrivate bool `json:"prefers_private,omitempty"`
	// WorkersDev decides on the Worker's own host.
	WorkersDev WorkersDev `json:"workers_dev,omitempty"`
	// Preview is the name from `deploy --name`.
	Preview string `json:"preview,omitempty"`
	Email   *Email `json:"email,omitempty"` // nil: as before

	// Routes are those of the Wrangler file, for ParseRoute. Without any, the address stays.
	Routes []string `json:"routes,omitempty"`
	// FollowsFile says that the user has named no hosts. A new Worker remembers it.
	FollowsFile bool `json:"follows_file,omitempty"`
	// OnlyRoutes makes any Worker follow its file, and takes all other hosts from it.
	OnlyRoutes bool `json:"only_routes,omitempty"`
	// KeepsAddress says that the sender does not know the file's address. A new Worker is Unplaced.
	KeepsAddress bool `json:"keeps_address,omitempty"`
	// Amends says that the version is the stable one with other triggers. Worker.Previous then
	// stays, or a rollback would keep the code, and only undo a trigger.
	Amends bool `json:"amends,omitempty"`

	// MaxDelay is that of the Wrangler file, and Delay replaces it for this deployment alone. Both
	// are milliseconds, and 0 means immediate.
	MaxDelay int64   `json:"max_delay,omitempty"`
	Delay    *int64  `json:"delay,omitempty"`
	Sockets  Sockets `json:"sockets,omitempty"` // empty: as before
	// HasStrategy says that the file has a code_update_strategy, even if MaxDelay is 0.
	HasStrategy bool `json:"has_strategy,omitempty"`
	// AllUpdated is sent for an owner of 0.7.0, and never read: see previous.go in package deploy.
	AllUpdated bool `json:"all_updated,omitempty"`

	Exports    []string            `json:"exports"`
	Migrations []Migration         `json:"migrations"`
	Declared   map[string]Declared `json:"declared"`
	GoClasses  []string            `json:"go_classes"` // of all members
	Reserved   []string            `json:"reserved"`   // other names that no class may get
	Empty      []string            `json:"empty"`      // classes of the cluster without objects

	// Dev makes warnings of the refusals that only protect a cluster's data, and removes all other
	// Workers except those in Keep. A developer renames things and changes branches all day.
	Dev  bool     `json:"dev"`
	Keep []string `json:"keep,omitempty"`
}

const versionDigits = 12

var errNotDeployed = errors.New("it is not deployed; check its name")

// VersionOf returns the ID of the version with a manifest.
func VersionOf(manifest string) string { return manifest[:min(len(manifest), versionDigits)] }

// draft is a deployment that is being computed.
type draft struct {
	*Pending
	table *Table
	c     *Change
	dev   bool
}

func (t *Table) draft(c *Change) (*Pending, error) {
	if err := c.Check(); err != nil {
		return nil, err
	}
	d := draft{table: t, c: c, dev: c.Code != nil && c.Code.Dev}
	if err := c.Scope.CheckWorker(c.Worker); err != nil {
		return nil, err
	} else if d.dev && c.Scope != nil {
		return nil, fmt.Errorf("it would remove all other Workers; %w", ErrScope)
	}
	w := cmp.Or(t.Workers[c.Worker], &Worker{Name: c.Worker}).clone()
	if c.Over != nil && *c.Over != w.Split || c.After != 0 && c.After != w.FindNumber() {
		return nil, errors.New("somebody has deployed it since you began, and this would undo " +
			"that; look at the deployments, and begin again from the version that runs now")
	}
	d.Pending = &Pending{ID: c.ID, Expires: c.At + PendingTime.Milliseconds(), Worker: w,
		Names: t.Names.clone(), Alone: d.dev}
	if d.dev {
		d.Keep = c.Code.Keep
	}
	if err := cmp.Or(d.checkPreviewFlag(), d.checkRemovals()); err != nil {
		return nil, err
	}
	var err error
	switch c.Kind {
	case KindDeploy:
		err = d.deploy(c.Code)
	case KindRollback:
		err = d.rollback()
	case KindUndeploy:
		err = d.undeploy()
	case KindPutSecret:
		w.changeSecrets(map[string]*string{c.Secret: &c.Value})
	case KindDeleteSecret:
		if _, ok := w.Secrets[c.Secret]; !ok && !slices.Contains(w.Omitted, c.Secret) {
			err = errors.New("it is not set; list the secrets to see their names")
		}
		w.changeSecrets(map[string]*string{c.Secret: nil})
	case KindBulkSecrets:
		w.changeSecrets(c.Secrets)
	default:
		err = fmt.Errorf("this node does not know changes of the kind %.40q; update it", c.Kind)
	}
	if err == nil {
		err = d.checkCapacity()
	}
	if err == nil {
		err = cmp.Or(d.checkConsoleHost(), d.checkScope(), d.checkSecrets())
	}
	if err != nil {
		return nil, err
	}
	w.ForPreview = c.Preview && w.Split.Stable == ""
	d.forgetSharedStores()
	d.rememberHosts()
	d.warnOfRemovedTriggers()
	if !c.DeletesData {
		d.warnOfRemovedWorkflows()
	}
	d.warnOfLostOrder()
	entry := Deployment{Number: t.Head.Number + 1, Kind: c.Kind, Secret: c.Secret, By: c.By,
		At: c.At, Message: c.Message, Split: w.Split}
	switch {
	case c.Kind == KindDeploy:
		entry.Delay = d.storeSettings(c.Code)
	case entry.isSecret(), d.completesRollout():
		entry.Delay = t.FindSettings(c.Worker).Delay.Milliseconds()
	}
	w.History = last(append(w.History, entry), MaxVersions)
	return d.Pending, nil
}

func isBadSecretName(name string) bool {
	return name == "" || len(name) > 255 || !utf8.ValidString(name) ||
		strings.Contains(name, "=") || strings.ContainsFunc(name, unicode.IsControl)
}

// Check refuses a change that no table would take.
func (c *Change) Check() error {
	secret := c.Kind == KindPutSecret || c.Kind == KindDeleteSecret
	switch {
	case c.ID == "" || len(c.ID) > 64 || (c.Code != nil) != (c.Kind == KindDeploy),
		c.DeletesData && c.Kind != KindUndeploy:
		return errors.New("the request is incomplete")
	case !isName(c.Worker):
		return CheckName(c.Worker)
	case len(c.Message) > MaxMessage || len(c.By) > MaxMessage:
		return fmt.Errorf("the message or its author's name has over %d bytes; shorten it",
			MaxMessage)
	case secret && isBadSecretName(c.Secret), slices.ContainsFunc(keys(c.Secrets), isBadSecretName):
		// The text is not shown: it may be NAME=VALUE.
		return errors.New("a secret's name has 1 to 255 bytes, without = and control characters")
	case c.Code != nil && (c.Code.Percent < 0 || c.Code.Percent > 100):
		return fmt.Errorf("%d is not a percentage; use 0 to 100", c.Code.Percent)
	case c.Code != nil && len(c.Code.Tag) > MaxMessage:
		return fmt.Errorf("the tag has over %d bytes; shorten it", MaxMessage)
	case c.Code != nil && len(c.Code.Manifest) < versionDigits:
		return errors.New("the request names no manifest")
	case c.Code != nil:
		return cmp.Or(c.Code.checkSettings(), CheckEngine(c.Code.Engine))
	}
	return nil
}

// CheckName returns an error unless a Worker can have the name.
func CheckName(worker string) error {
	if !isName(worker) {
		return fmt.Errorf("%.100q cannot be the name of a Worker; use 1 to 255 letters, digits, "+
			"dashes and underscores", worker)
	}
	return nil
}

func isName(s string) bool {
	return s != "" && len(s) <= 255 &&
		!strings.ContainsFunc(s, func(r rune) bool { return !isWord(r) && r != '-' })
}

// refuse returns an error, or in dev notes it as a warning.
func (d *draft) refuse(format string, args ...any) error {
	if d.dev {
		d.warn(format, args...)
		return nil
	}
	return fmt.Errorf(format, args...)
}

func (d *draft) warn(format string, args ...any) {
	d.Warnings = append(d.Warnings, fmt.Sprintf(format, args...))
}

func (d *draft) deploy(code *Code) error {
	if err := d.markPreview(code); err != nil {
		return err
	}

	w := d.Worker
	v := Version{ID: VersionOf(code.Manifest), Manifest: code.Manifest, By: d.c.By, At: d.c.At,
		Message: d.c.Message, Tag: code.Tag, Required: code.Required, VarBytes: code.VarBytes}
	if w.Split.Next != "" && v.ID != w.Split.Next && v.ID != w.Split.Stable && !d.dev {
		return fmt.Errorf("a gradual rollout is in progress: "+
			"versions %s and %s share its objects, and a third cannot join them; "+
			"first send all to one of them, with rollback VERSION or in the console",
			w.Split.Stable, w.Split.Next)
	}
	if code.Secrets != nil {
		w.Secrets = clone(*code.Secrets)
		w.Omitted = nil
	}
	w.changeSecrets(d.c.Secrets)
	if err := d.setAddress(code); err != nil {
		return err
	}
	if d.c.offline {
		d.Warnings = nil // those about the address depend on the other Workers
		code = d.assumeGoClasses(code)
	}
	if err := d.setEmail(code.Email); err != nil {
		return err
	}
	migrated, err := d.migrate(code, &v)
	if err != nil {
		return err
	}
	err = errors.Join(d.bindExternal(code, &v), d.checkDependents(&v), d.checkTriggers(&v),
		d.checkWorkflows(code))
	if err != nil {
		return err
	}
	if old := w.Version(w.Split.Stable); old == nil || migrated || !maps.Equal(old.Classes,
		v.Classes) {
		w.Era++
	}
	v.Era = w.Era
	switch stable := w.Version(w.Split.Stable); {
	case code.Percent == 100 && code.Amends && v.ID != w.Previous:
		w.Split = Split{Stable: v.ID}
	case code.Percent == 100:
		w.sendAllTo(v.ID)
	case stable == nil:
		return errors.New("no other version could get the rest; deploy the first one at 100 %")
	case stable.Era != v.Era:
		// All objects of a class must have code for it, under the name that their callers use.
		return errors.New("it changes the classes, and a migration cannot be split; deploy it at " +
			"100 %")
	case stable.ID == v.ID:
		return fmt.Errorf("%s is the stable version, and gets what the other one does not; change "+
			"the code, or deploy it at 100 %%", v.ID)
	default:
		w.Split.Next, w.Split.Percent = v.ID, code.Percent
	}
	w.keep(v)
	return cmp.Or(d.storeEngine(code, v.ID), d.checkTargets(&v), d.noteMadeStores(code))
}

func (w *Worker) sendAllTo(version string) {
	if version != w.Split.Stable {
		w.Previous = w.Split.Stable
	}
	w.Split = Split{Stable: version}
}

// keep adds a version, and lets the oldest go that neither runs nor is the one to roll back to.
func (w *Worker) keep(v Version) {
	if old := w.Version(v.ID); old != nil {
		v.By, v.At, v.Message = old.By, old.At, cmp.Or(v.Message, old.Message)
		v.Tag = cmp.Or(v.Tag, old.Tag)
	}
	w.Versions = slices.DeleteFunc(w.Versions, func(o Version) bool { return o.ID == v.ID })
	w.Versions = append(w.Versions, v)
	if len(w.Versions) > MaxVersions {
		i := slices.IndexFunc(w.Versions, func(o Version) bool {
			return o.ID != w.Split.Stable && o.ID != w.Split.Next && o.ID != w.Previous
		})
		w.Versions = slices.Delete(w.Versions, i, i+1)
	}
}

func (d *draft) rollback() error {
	w, want := d.Worker, strings.ToLower(d.c.Version)
	switch {
	case w.Split.Stable == "":
		return errNotDeployed
	case want != "":
	case w.Split.Next != "":
		want = w.Split.Stable
	case w.Previous == "":
		return errors.New("no version had 100 % before this one")
	default:
		want = w.Previous
	}
	found := slices.DeleteFunc(slices.Clone(w.Versions),
		func(v Version) bool { return !strings.HasPrefix(v.ID, want) })
	switch {
	case len(found) == 0:
		return fmt.Errorf("it has no version %.64q; the deployments list the %d that are kept",
			want,
			MaxVersions)
	case len(found) > 1:
		return fmt.Errorf("several versions begin with %s; give more digits", want)
	}
	v := &found[0]
	err := errors.Join(d.checkDependents(v), d.checkTriggers(v),
		d.checkWorkflows(&Code{External: v.External}))
	if v.Era != w.Era {
		err = errors.Join(fmt.Errorf("a migration has changed the classes since version %s; "+
			"deploy its code with today's classes instead", v.ID), err)
	}
	if err != nil {
		return err
	}
	w.sendAllTo(v.ID)
	return d.checkTargets(v)
}
