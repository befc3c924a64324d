package wrangler

import (
	"cmp"
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

var (
	working = strings.Fields(`name main durable_objects migrations exports vars secrets env rules
		define alias tsconfig no_bundle limits assets build jsx_factory jsx_fragment keep_names
		compatibility_date compatibility_flags services workers_dev
		d1_databases kv_namespaces r2_buckets queues triggers workflows pages_build_output_dir
		find_additional_modules base_dir addresses`)
	ignored = strings.Fields(`$schema observability
		upload_source_maps account_id route routes preview_urls placement minify dev
		keep_vars send_metrics`)
	// generated are the keys that Vite's build adds.
	generated = strings.Fields(`configPath userConfigPath topLevelName definedEnvironments
		targetEnvironment legacy_env python_modules`)
	// unsupported are the keys of bindings and events that Ringfence lacks.
	unsupported = strings.Fields(`containers vectorize
		ai_search ai_search_namespaces analytics_engine_datasets browser images media stream
		unsafe mtls_certificates tail_consumers streaming_tail_consumers
		dispatch_namespaces pipelines secrets_store_secrets artifacts flagship
		vpc_services vpc_networks logfwdr site wasm_modules text_blobs data_blobs agent_memory`)
)

// inherited reports whether an environment without a key has that of the top level.
func inherited(key string) bool {
	switch key {
	case "vars", "secrets", "define", "durable_objects", "services", "d1_databases",
		"kv_namespaces", "r2_buckets", "queues", "workflows":
		return false
	case "logfwdr", "site", "wasm_modules", "text_blobs", "data_blobs":
		return true
	}
	return !slices.Contains(unsupported, key) && localReaders[binding.Kind(key)] == nil
}

var workerName = regexp.MustCompile(`^[a-zA-Z0-9_][a-zA-Z0-9_-]*$`)

// configure reads the keys of the chosen environment.
func (p *Project) configure(keys *value) {
	switch {
	case p.Name == "" && p.o.Dev:
		p.Name = "worker"
	case p.Name == "":
		keys.need("name")
	case !workerName.MatchString(p.Name):
		cmp.Or(keys.get("name"), keys).fail(
			"the name %q may have only letters, digits, - and _", p.Name)
	}
	p.upload = deploy.Upload{Worker: p.Name, Vars: map[string]json.RawMessage{},
		Bindings: map[string]string{}, Missing: map[string]string{}}
	p.readCompat(keys.get("compatibility_date"), keys.get("compatibility_flags"))
	p.account = findText(keys, "account_id")
	names := bindingNames{}
	for _, v := range keys.get("vars").table() {
		p.upload.Vars[names.add(v, v.key)] = v.appendJSON(nil)
	}
	secrets := keys.get("secrets")
	p.only(secrets, "required")
	p.declaresSecrets, p.upload.Required = secrets != nil, secrets.get("required").texts()
	p.readObjects(keys.get("durable_objects"), names)
	p.readServices(keys.get("services"), names)
	p.readStores(keys, names)
	p.readWorkflows(keys.get("workflows"), keys.get("exports"), names)
	p.readClasses(keys.get("migrations"), keys.get("exports"))
	p.readLimits(keys.get("limits"))
	p.readAssets(keys.get("assets"), names)
	p.readPages(keys, names)
	p.readCommand(keys.get("build"))
	p.readCode(keys)
	p.upload.PrefersPrivate = prefersPrivate(keys)
	p.readAddress(keys)
	p.readEmailAddresses(keys)
	p.warnOfObservability(keys.get("observability"))
	for _, v := range keys.table() {
		switch {
		case v.empty() || slices.Contains(working, v.key) || slices.Contains(ignored, v.key):
		case p.redirected && slices.Contains(generated, v.key):
		case localReaders[binding.Kind(v.key)] != nil:
			localReaders[binding.Kind(v.key)](p, v, names)
		case slices.Contains(unsupported, v.key):
			p.readMissing(v.key, v, names)
		default:
			p.warn(v, "the key %s has no effect in Ringfence", v.path)
		}
	}
}

// bindingNames has the value that gave each name of env.
type bindingNames map[string]*value

func (names bindingNames) add(v *value, name string) string {
	if first := names[name]; first != nil {
		v.fail("the name %s is also used at %s; give each binding its own", name, first.place())
	}
	names[name] = v
	return name
}

// only warns of the keys of a table that are not among the known ones.
func (p *Project) only(v *value, known ...string) {
	for _, m := range v.table() {
		if !m.empty() && !slices.Contains(known, m.key) {
			p.warn(m, "the key %s has no effect in Ringfence", m.path)
		}
	}
}

func (p *Project) missBinding(v *value, kind, name string) {
	p.upload.Missing[name] = kind
	p.miss(v, binding.LackBinding(name, kind))
}

func (p *Project) miss(v *value, l binding.Lack) {
	p.Lacks, p.Missing = append(p.Lacks, l), append(p.Missing, l.String())
	if !l.IsMistake() {
		p.missingAt = append(p.missingAt, Use{v.place(), l.String()})
	}
}

// readMissing names the bindings in the value of an unsupported key, or else the key.
func (p *Project) readMissing(kind string, v *value, names bindingNames) {
	if v.empty() {
		return
	}
	t, _ := v.is.(table)
	l, _ := v.is.(list)
	switch {
	case kind == "wasm_modules" || kind == "text_blobs" || kind == "data_blobs":
		for _, m := range t {
			p.missBinding(m, kind, names.add(m, m.key))
		}
	case kind == "unsafe" && t != nil && v.get("type") != nil && v.get("type").is == "ratelimit":
		p.readRateLimit(v, names)
	case t != nil && v.get("binding") != nil:
		p.missBinding(v, kind, names.add(v, v.need("binding")))
	case t != nil && v.get("name") != nil && kind != "containers":
		p.missBinding(v, kind, names.add(v, v.need("name")))
	case t != nil && (kind == "unsafe" || kind == "logfwdr") && v.key == kind:
		l = list(t)
		fallthrough
	case l != nil:
		for _, e := range l {
			p.readMissing(kind, e, names)
		}
	default:
		key, _, _ := strings.Cut(v.path, "[")
		if l := (binding.Lack{Key: key}); !slices.Contains(p.Lacks, l) {
			p.miss(v, l)
		}
	}
}

func (p *Project) readClasses(migrations, exports *value) {
	for _, v := range migrations.list() {
		p.only(v, "tag", "new_classes", "new_sqlite_classes", "renamed_classes", "deleted_classes",
			"transferred_classes")
		m := plan.Migration{Tag: v.need("tag"), Deleted: v.get("deleted_classes").texts(),
			New: append(v.get("new_classes").texts(), v.get("new_sqlite_classes").texts()...)}
		for _, r := range v.get("renamed_classes").list() {
			if m.Renamed == nil {
				m.Renamed = map[string]string{}
			}
			m.Renamed[r.need("from")] = r.need("to")
		}
		for _, t := range v.get("transferred_classes").list() {
			m.Transferred = append(m.Transferred, t.need("to"))
		}
		p.upload.Migrations = append(p.upload.Migrations, m)
	}
	for _, v := range exports.table() {
		if kind := v.need("type"); kind == "workflow" {
			continue // see readWorkflows
		} else if kind != "durable-object" {
			p.warn(v, "the key %s has no effect in Ringfence", v.path)
			continue
		}
		p.only(v, "type", "state", "storage", "renamed_to", "transferred_to", "transfer_from")
		d := plan.Declared{State: v.get("state").oneOf("created", "deleted", "renamed",
			"transferred", "expecting-transfer")}
		if d.State == "renamed" {
			d.RenamedTo = v.need("renamed_to")
		}
		if p.upload.Declared == nil {
			p.upload.Declared = map[string]plan.Declared{}
		}
		p.upload.Declared[v.key] = d
	}
	if p.upload.Migrations != nil && p.upload.Declared != nil {
		exports.fail("a Worker cannot have both exports and migrations; remove one of them")
	}
}

// maxCPU is the most that Cloudflare allows.
const maxCPU = 300_000

func (p *Project) readLimits(v *value) {
	p.only(v, "cpu_ms")
	if v = v.get("cpu_ms"); v == nil {
		return
	}
	ms, err := as[json.Number](v, "a number").Float64()
	if err != nil || ms < 0 || ms > maxCPU {
		v.fail("%s must be a number of milliseconds, %d at most", v.path, maxCPU)
	}
	p.cpu, p.upload.CPU = v, time.Duration(ms*float64(time.Millisecond))
}

func (p *Project) readAssets(v *value, names bindingNames) {
	if v.empty() {
		return
	}
	p.only(v, "directory", "binding", "not_found_handling", "html_handling", "run_worker_first")
	v.get("directory").text()
	a := &deploy.Assets{Binding: v.get("binding").text(),
		NotFoundHandling: v.get("not_found_handling").oneOf("none", "404-page",
			"single-page-application"),
		HTMLHandling: v.get("html_handling").oneOf("auto-trailing-slash", "force-trailing-slash",
			"drop-trailing-slash", "none")}
	if a.Binding != "" {
		names.add(v.get("binding"), a.Binding)
	}
	switch first := v.get("run_worker_first"); {
	case first.empty():
	case first.is == true:
		a.RunWorkerFirst = []string{"/*"}
	default:
		for _, e := range as[list](first, "true, false or a list of paths") {
			if !strings.HasPrefix(strings.TrimPrefix(e.text(), "!"), "/") {
				e.fail("%s must begin with / or !/", e.path)
			}
			a.RunWorkerFirst = append(a.RunWorkerFirst, e.text())
		}
	}
	p.assets, p.upload.Assets = v, a
}

func (p *Project) readCode(keys *value) {
	switch p.main = keys.get("main"); {
	case p.main.text() == "" && p.assets == nil:
		keys.fail(`the file needs the key "main", with the Worker's first module, or "assets"`)
	case filepath.Ext(p.main.text()) == ".py":
		p.main.fail("Python is not supported by Ringfence; only JavaScript and TypeScript are")
	}
	c := &p.code
	c.noBundle = keys.get("no_bundle").bool()
	p.readModuleSearch(keys)
	c.JSXFactory, c.JSXFragment = keys.get("jsx_factory").text(), keys.get("jsx_fragment").text()
	if file := keys.get("tsconfig").text(); file != "" {
		c.tsconfig = from(p.dir, file)
	}
	for _, r := range keys.get("rules").list() {
		p.only(r, "type", "globs", "fallthrough")
		kind := cmp.Or(r.get("type"), r).oneOf("Text", "Data", "CompiledWasm", "ESModule",
			"CommonJS", "PythonModule", "PythonRequirement")
		for _, glob := range r.get("globs").texts() {
			if loader := ruleLoaders[kind]; loader != "" {
				c.Rules = append(c.Rules, rule{Glob: glob, Loader: loader})
			}
		}
	}
	if c.noBundle { // Wrangler uploads the code as it is
		return
	}
	if keep := keys.get("keep_names"); keep != nil {
		c.DropsNames = keep.is == false
	}
	c.PrefersPackages = !p.Compat.Has("nodejs_compat_v2")
	c.Define, c.Alias = standardDefines(p.o.Dev, p.environ["NODE_ENV"]), map[string]string{}
	for _, v := range keys.get("define").table() {
		c.Define[v.key] = v.text()
	}
	for _, v := range keys.get("alias").table() {
		c.Alias[v.key] = v.text()
	}
}
