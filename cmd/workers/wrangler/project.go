package wrangler

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/compat"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// Options say which project to read, and for what.
type Options struct {
	Dir    string // empty: the working directory, or the nearest project above it
	Config string // the Wrangler file; empty: the one in Dir
	Env    string // empty: that of CLOUDFLARE_ENV, which .env may set, or else the top level
	Dev    bool   // the bundle is for `dev`, not for `deploy`
	// Deploys says that the project is read for `deploy`, which takes production from one of Pages.
	Deploys bool
	// Data is a directory that has no assets, wherever it is.
	Data string
	// Output gets what build.command prints. If it is nil, that is dropped.
	Output io.Writer
	// Auxiliary says that Config is one of Outline.Auxiliary.
	Auxiliary bool
	// Deployed is the table of the cluster, whose bindings keep their stores. It may be nil.
	Deployed *plan.Table
}

// Project is the configuration of a Worker in one environment.
type Project struct {
	Name string
	// Compat has compatibility_date and compatibility_flags.
	Compat compat.Settings
	// Warnings are about the configuration, and after Build or Bundle also about the code.
	Warnings []string
	// Lacks has each thing that the project asks for and does not get. Build and Bundle add to it.
	// Only those that are bindings are also in the Upload.
	Lacks []binding.Lack
	// Skipped is as in Outline.
	Skipped []binding.Binding
	// Missing has the text of each of Lacks.
	Missing []string
	// Files and Trees are what was read, or looked for: files, and directories with all in them.
	Files, Trees []string
	// Cache, if the caller sets it, is used by Build and Bundle.
	Cache  *Cache
	search moduleSearch
	// Engine is the engine that the user has chosen, now or earlier, if the caller sets it. Without
	// a choice, a static import of WebAssembly selects V8. Upload.Engine has the result.
	Engine program.Engine

	o          Options
	home       string // the user's directory of the project
	dir        string // that of the file which counts; paths in it begin there
	redirected bool   // a build wrote that file
	routesOf   string // the Worker of the top level, if the environment inherits its routes
	account    string
	auxiliary  []string
	databases  []binding.Database
	// environ has the variables of the process and of the .env files.
	environ map[string]string
	// secretsEnv is the NAME of .dev.vars.NAME and .env.NAME. As in Wrangler, .env cannot set it.
	secretsEnv string

	upload  deploy.Upload // without code and files
	main    *value
	date    *value
	assets  *value
	pages   *value // pagesKey; nil for a Worker
	cpu     *value
	command command
	code    codeOptions
	// localDatabases has the localConnectionString of each Hyperdrive binding, which only `dev` uses.
	localDatabases map[string]string
	// declaresSecrets says that only upload.Required are secrets in `dev`.
	declaresSecrets bool

	missingAt []Use    // the entries of Missing that the configuration has
	bundled   *bundler // of the last Bundle; nil without code

	wasmImports []Use // of the last Bundle
}

const (
	redirectFile = ".wrangler/deploy/config.json"
	newFormat    = "cloudflare.config.ts"
)

// configFiles are in the order in which Wrangler prefers them.
var configFiles = []string{"wrangler.json", "wrangler.jsonc", "wrangler.toml"}

// Read reads the configuration. It returns a Project also with an error, for its Files.
func Read(o Options) (*Project, error) {
	p := &Project{o: o}
	file, err := p.find()
	if err == nil {
		err = p.loadEnviron()
	}
	if err != nil {
		return p, err
	}
	p.dir = filepath.Dir(file)
	p.Files = append(p.Files, file)
	d, err := readDocument(file)
	if err != nil {
		return p, err
	}
	if o.Auxiliary {
		p.redirected, p.home = true, p.findSourceDir(d.root)
	}
	keys := p.environment(d.root)
	if d.err == nil {
		p.configure(keys)
	}
	return p, d.err
}

// find returns the file that counts.
func (p *Project) find() (file string, err error) {
	dir := cmp.Or(p.o.Dir, hook.FindProject(), ".")
	if p.o.Config != "" {
		dir = filepath.Dir(p.o.Config)
	}
	// The bundler follows links, and names files from here on.
	if p.home, err = realPath(dir); err != nil {
		return "", fmt.Errorf("cannot read the project: %w", err)
	}
	if p.o.Config != "" {
		file = filepath.Join(p.home, filepath.Base(p.o.Config))
		if ext := filepath.Ext(file); ext == ".ts" || ext == ".js" {
			return "", errNewFormat
		}
		return file, nil
	}
	if redirect := filepath.Join(p.home, redirectFile); p.looksFor(redirect) {
		return p.follow(redirect)
	}
	for _, name := range configFiles {
		if file = filepath.Join(p.home, name); p.looksFor(file) {
			return file, nil
		}
	}
	if exists(filepath.Join(p.home, newFormat)) {
		return "", errNewFormat
	}
	return "", fmt.Errorf("cannot find %s in %s; change to the project's directory, "+
		"or set --config", strings.Join(configFiles, ", "), p.home)
}

var errNewFormat = errors.New(newFormat + " is not supported by Ringfence; " +
	"describe the Worker in wrangler.jsonc")

// follow returns the file that Vite's build has written.
func (p *Project) follow(redirect string) (string, error) {
	d, err := readDocument(redirect)
	if err != nil {
		return "", err
	}
	file := from(filepath.Dir(redirect), d.root.need("configPath"))
	if d.err == nil && !p.looksFor(file) {
		d.root.get("configPath").fail("%s does not exist; run the project's build", shown(file))
	}
	p.readAuxiliary(d.root.get("auxiliaryWorkers"), filepath.Dir(redirect))
	p.redirected = true
	return file, d.err
}

// looksFor reports whether a file exists, and notes that the project depends on that.
func (p *Project) looksFor(file string) bool {
	p.Files = append(p.Files, file)
	return exists(file)
}

func (p *Project) warn(v *value, format string, args ...any) {
	p.Warnings = append(p.Warnings, v.place()+": "+fmt.Sprintf(format, args...))
}

// environment returns the keys that count in the chosen environment, and sets the Worker's name.
func (p *Project) environment(top *value) *value {
	name, all := p.o.Env, top.get("env")
	p.Name = top.get("name").text()
	isPages := top.get(pagesKey).text() != "" && !p.redirected
	if isPages && (name == pagesProduction || name == "" && p.o.Deploys) {
		return p.readPagesProduction(top)
	}
	if name == "" {
		return top
	}
	if p.redirected { // the build has chosen
		if built := top.get("targetEnvironment"); built != nil && built.text() != name {
			built.fail("the project was built for the environment %q; "+
				"build it again with CLOUDFLARE_ENV=%s", built.text(), name)
		}
		return top
	}
	p.routesOf = p.Name
	if p.Name != "" {
		p.Name += "-" + name
	}
	env := all.get(name)
	if env == nil {
		var known []string
		for _, e := range all.table() {
			known = append(known, e.key)
		}
		if len(known) > 0 {
			all.fail("there is no environment %q; set --env to one of %s", name,
				strings.Join(known, ", "))
		} else {
			p.warn(top, "there is no environment %q, so the top level is used", name)
		}
		return top
	}
	return p.mergeEnvironment(top, env)
}

// mergeEnvironment returns the keys of an environment, with those that it inherits.
func (p *Project) mergeEnvironment(top, env *value) *value {
	p.Name = cmp.Or(env.get("name").text(), p.Name)
	keys := slices.DeleteFunc(slices.Clone(env.table()), func(v *value) bool { return v.is == nil })
	hasRoutes := env.get("route") != nil || env.get("routes") != nil
	if hasRoutes {
		p.routesOf = ""
	}
	for _, v := range top.table() {
		switch {
		case env.get(v.key) != nil:
		case hasRoutes && (v.key == "route" || v.key == "routes"): // two names of one setting
		case inherited(v.key):
			keys = append(keys, v)
		case !v.empty():
			p.warn(v, "environments do not inherit %s; add it to env.%s", v.key, env.key)
		}
	}
	return &value{doc: top.doc, at: top.at, is: keys}
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

func isFile(file string) bool {
	info, err := os.Stat(file)
	return err == nil && !info.IsDir()
}

// isBelow reports whether a file is in dir or its subdirectories. An empty dir has no files.
func isBelow(file, dir string) bool {
	return dir != "" && strings.HasPrefix(file, dir+string(filepath.Separator))
}

func realPath(file string) (string, error) {
	if !filepath.IsAbs(file) {
		here, err := os.Getwd()
		if err != nil {
			return "", err
		}
		if filepath.VolumeName(here) == "" {
			file = here + "/" + file // Abs would apply ".." before the links are followed
		} else if file, err = filepath.Abs(file); err != nil { // Windows does, and has \a and C:a
			return "", err
		}
	}
	return filepath.EvalSymlinks(file)
}

// toSlashes converts a path in a document. A project from Windows has backslashes, on any system.
func toSlashes(path string) string { return strings.ReplaceAll(path, `\`, "/") }

// from returns the file that a path in a document means.
func from(dir, path string) string {
	if path = toSlashes(path); filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(dir, path)
}

// findUp returns the first dir/name that exists, from dir upwards, or "".
func findUp(dir, name string) string {
	for {
		if file := filepath.Join(dir, name); exists(file) {
			return file
		}
		if dir == filepath.Dir(dir) {
			return ""
		}
		dir = filepath.Dir(dir)
	}
}
