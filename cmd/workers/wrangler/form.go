package wrangler

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// Form is a Worker as Wrangler uploads it to Cloudflare's API.
type Form struct {
	Worker   string
	Metadata Metadata
	Modules  map[string]Module // by their names, with the source maps
	Engine   program.Engine    // as in Project
	// FindPrevious returns the version from which bindings are inherited, or nil if there is none.
	FindPrevious func() (*deploy.Upload, error)
	// Deployed is as in Options.
	Deployed *plan.Table
	// NameDatabase returns the database_name of a binding, which Wrangler does not send, or "". It
	// may be nil.
	NameDatabase func(bindingName, id string) (string, error)
}

// Module is a part of a Form.
type Module struct {
	Type    string // its media type
	Content []byte
}

// Metadata is the part of a Form that has the settings.
type Metadata struct {
	MainModule   string   `json:"main_module"`
	BodyPart     string   `json:"body_part"` // of a service worker
	Bindings     []object `json:"bindings"`
	KeepBindings []string `json:"keep_bindings"`
	KeepAssets   bool     `json:"keep_assets"`
	Migrations   *struct {
		OldTag string   `json:"old_tag"`
		NewTag string   `json:"new_tag"`
		Steps  []object `json:"steps"`
	} `json:"migrations"`
	Assets *struct {
		JWT    string `json:"jwt"`
		Config object `json:"config"`
	} `json:"assets"`
	Annotations map[string]string `json:"annotations"`
	Strategy    json.RawMessage   `json:"code_update_strategy"`

	rest object // the keys that a Wrangler file has too, and unknown ones
}

// object is one of JSON. Its values keep the order of their keys, which JavaScript can see.
type object map[string]json.RawMessage

// take removes a key, and returns its value if that is a string.
func (o object) take(key string) (text string) {
	_ = json.Unmarshal(o[key], &text) // any other value counts as none
	delete(o, key)
	return text
}

// UnmarshalJSON keeps the keys that have no field.
func (m *Metadata) UnmarshalJSON(text []byte) error {
	type fields Metadata
	err := cmp.Or(json.Unmarshal(text, (*fields)(m)), json.Unmarshal(text, &m.rest))
	for _, key := range strings.Fields(`main_module body_part bindings keep_bindings keep_assets
		migrations assets annotations code_update_strategy package_dependencies`) {
		delete(m.rest, key)
	}
	m.MainModule = cmp.Or(m.MainModule, m.BodyPart)
	return err
}

// formBindings says how a Wrangler file writes each type of binding: under which key, and with
// which other names for the fields. All other fields keep their names.
var formBindings = map[string]struct{ key, renames string }{
	"durable_object_namespace": {"durable_objects.bindings", ""},

	"service":      {"services", "name:binding"},
	"d1":           {"d1_databases", "name:binding id:database_id"},
	"kv_namespace": {"kv_namespaces", "name:binding namespace_id:id"},
	"r2_bucket":    {"r2_buckets", "name:binding"},
	"queue":        {"queues.producers", "name:binding queue_name:queue"},
	"workflow":     {"workflows", "name:binding workflow_name:name"},
	"hyperdrive":   {"hyperdrive", "name:binding"},
	"ratelimit":    {"ratelimits", ""},
	"send_email":   {"send_email", ""},

	"ai":               {"ai", "name:binding"},
	"worker_loader":    {"worker_loaders", "name:binding"},
	"version_metadata": {"version_metadata", "name:binding"},
}

// translation is a Form on its way to a Wrangler file.
type translation struct {
	*Form
	keys      map[string]any  // of the file
	names     map[string]bool // of all bindings
	secrets   map[string]string
	missing   map[string]string // the types that Ringfence lacks, by the bindings' names
	inherited []string
	rules     map[string]string // the texts of _headers and _redirects
}

// ReadForm writes a form as a Wrangler file in memory, and reads that as any other. It bundles the
// modules again, and reads no file. It also returns the secrets that came with the form.
//
// Of the Project, only Warnings, Missing and Skipped have a meaning. The Upload is like that of
// Bundle, but its Assets have no files, and it has no Sources, triggers or routes.
func ReadForm(ctx context.Context,
	f *Form) (_ *Project, _ *deploy.Upload, secrets map[string]string, _ error) {
	t := &translation{Form: f, keys: map[string]any{}, names: map[string]bool{},
		secrets: map[string]string{}, missing: map[string]string{}, rules: map[string]string{}}
	text, err := t.writeFile()
	if err != nil {
		return nil, nil, nil, err
	}
	d := &document{name: "the Wrangler file", text: text, isMadeUp: true}
	p := &Project{Name: f.Worker, Engine: f.Engine, o: Options{Deployed: f.Deployed}}
	d.parseJSON()
	if d.err == nil {
		p.configure(d.root)
	}
	if d.err != nil {
		return nil, nil, nil, d.err
	}
	for _, name := range slices.Sorted(maps.Keys(t.missing)) {
		p.missBinding(d.root, t.missing[name], name)
	}
	u := &p.upload
	if err = t.inherit(u); err == nil && u.Assets != nil {
		u.Assets.Rules, err = p.parseAssetRules(func(name string, parse func(string) error) error {
			p.parseRules(name, t.rules[name], parse)
			return nil
		})
	}
	u.Engine = f.Engine
	if err == nil && f.Metadata.MainModule == "" {
		serveOnlyAssets(u)
	} else if err == nil {
		err = p.bundleForm(ctx, f, u)
	}
	return p, u, t.secrets, err
}

func (t *translation) writeFile() ([]byte, error) {
	m := &t.Metadata
	if m.KeepAssets {
		return nil, errors.New("keep_assets is not supported by Ringfence; run `wrangler deploy`")
	}
	if m.Assets != nil {
		config := maps.Clone(m.Assets.Config)
		for _, name := range []string{"_headers", "_redirects"} {
			t.rules[name] = config.take(name)
		}
		t.set("assets.directory", "uploaded")
		for key, v := range config {
			t.set("assets."+key, v)
		}
	}
	for _, b := range m.Bindings {
		if err := t.addBinding(maps.Clone(b)); err != nil {
			return nil, err
		}
	}
	t.addMigrations()
	t.set("durable_objects.code_update_strategy", m.Strategy)
	t.keys["main"], t.keys["no_bundle"] = m.MainModule, true
	for key, v := range m.rest {
		// Of the keys that a file has, Wrangler sends no others. Some would make p read the disk.
		if slices.Contains(working, key) && !slices.Contains(formKeys, key) || t.keys[key] != nil {
			return nil, fmt.Errorf("the metadata has the key %s; remove it from unsafe.metadata",
				key)
		}
		t.keys[key] = v
	}
	return json.Marshal(t.keys)
}

var formKeys = []string{"compatibility_date", "compatibility_flags", "exports", "limits"}

// find returns the table that has a key, which may have the form TABLE.KEY.
func (t *translation) find(key string) (table map[string]any, last string) {
	first, last, isNested := strings.Cut(key, ".")
	if !isNested {
		return t.keys, key
	}
	if t.keys[first] == nil {
		t.keys[first] = map[string]any{}
	}
	return t.keys[first].(map[string]any), last
}

func (t *translation) set(key string, v any) {
	table, key := t.find(key)
	table[key] = v
}

func (t *translation) add(key string, v any) {
	table, key := t.find(key)
	all, _ := table[key].([]any)
	table[key] = append(all, v)
}

func (t *translation) addBinding(b object) error {
	kind, name := b.take("type"), maps.Clone(b).take("name")
	if name == "" || t.names[name] {
		return fmt.Errorf("a binding has the name %q; give each binding its own", name)
	}
	t.names[name] = true
	form, isKnown := formBindings[kind]
	for pair := range strings.FieldsSeq(form.renames) {
		if from, to, _ := strings.Cut(pair, ":"); b[from] != nil {
			b[to] = b[from]
			delete(b, from)
		}
	}
	switch {
	case kind == "plain_text":
		t.set("vars."+name, b["text"])
	case kind == "json":
		t.set("vars."+name, b["json"])
	case kind == "secret_text":
		t.secrets[name] = b.take("text")
	case kind == "inherit":
		t.inherited = append(t.inherited, name)
	case kind == "assets" && t.Metadata.Assets != nil:
		t.set("assets.binding", name)
	case kind == "ai" || kind == "version_metadata":
		t.set(form.key, b)
	case slices.Contains(blobKinds, kind) && t.Metadata.BodyPart != "": // see importBlobs
	case isKnown:
		t.add(form.key, b)
	default:
		t.missing[name] = kind
	}
	if kind != "d1" || t.NameDatabase == nil {
		return nil
	}
	database, err := t.NameDatabase(name, maps.Clone(b).take("database_id"))
	if database != "" {
		b["database_name"] = []byte(quote(database))
	}
	return err
}

// addMigrations lists the pending migrations after an empty one with the tag that Wrangler has
// seen. Only the last of them comes with its tag.
func (t *translation) addMigrations() {
	m := t.Metadata.Migrations
	if m == nil {
		return
	}
	if m.OldTag != "" {
		t.add("migrations", map[string]string{"tag": m.OldTag})
	}
	for i, step := range m.Steps {
		entry := object{}
		maps.Copy(entry, step)
		entry["tag"] = []byte(quote(m.NewTag))
		if i < len(m.Steps)-1 {
			entry["tag"] = []byte(quote(fmt.Sprintf("%d before %s", len(m.Steps)-1-i, m.NewTag)))
		}
		t.add("migrations", entry)
	}
}

// inherit adds what the form takes from the previous version. Wrangler also sends each name of
// secrets.required as a binding to inherit.
func (t *translation) inherit(u *deploy.Upload) error {
	var keepsText, keepsJSON bool
	for _, kind := range t.Metadata.KeepBindings {
		switch kind {
		case "plain_text":
			keepsText = true
		case "json":
			keepsJSON = true
		case "secret_text", "secret_key": // secrets belong to no version, and always stay
		default:
			return fmt.Errorf("cannot keep the bindings of the type %.40q; list them in the "+
				"Wrangler file", kind)
		}
	}
	if len(t.inherited) == 0 && !keepsText && !keepsJSON {
		return nil
	}
	old, err := t.FindPrevious()
	if err != nil {
		return err
	}
	old = cmp.Or(old, new(deploy.Upload))
	for name, v := range old.Vars {
		isText := strings.HasPrefix(string(v), `"`)
		if !t.names[name] && (isText && keepsText || !isText && keepsJSON) {
			u.Vars[name] = v
		}
	}
	for _, name := range t.inherited {
		hasName := func(b binding.Binding) bool { return b.Name == name }
		if v, ok := old.Vars[name]; ok {
			u.Vars[name] = v
		} else if class, ok := old.Bindings[name]; ok {
			u.Bindings[name] = class
		} else if i := slices.IndexFunc(old.External, hasName); i >= 0 {
			u.External = append(u.External, old.External[i])
		} else if i := slices.IndexFunc(old.Local, hasName); i >= 0 {
			u.Local = append(u.Local, old.Local[i])
		} else if kind, ok := old.Missing[name]; ok {
			u.Missing[name] = kind
		} else if old.Assets != nil && u.Assets != nil && old.Assets.Binding == name {
			u.Assets.Binding = name
		} else {
			u.Required = append(u.Required, name)
		}
	}
	return nil
}
