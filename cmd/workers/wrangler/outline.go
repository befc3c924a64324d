package wrangler

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// Outline is the part of a configuration that relates its Worker to others. It needs no build.
type Outline struct {
	Worker   string
	Bindings map[string]string // as in deploy.Upload
	External []binding.Binding
	// Auxiliary are the Wrangler files of the other Workers that Vite has built.
	Auxiliary []string
	Databases []binding.Database
	// Classes are those of the Worker's own objects, sorted.
	Classes []string
	Account string // account_id
	// SourceDir has the main module, unless a build writes that. It is then the project's directory.
	SourceDir string
	// Skipped are the bindings whose ID of one repeated digit is not their key. Target has that ID.
	Skipped []binding.Binding
	Preview string // as in deploy.Upload
}

// Outline returns the outline of a project that was read without an error.
func (p *Project) Outline() *Outline {
	return &Outline{p.Name, p.upload.Bindings, p.upload.External, p.auxiliary, p.databases,
		p.classes(), p.account, p.sourceDir(), p.Skipped, p.upload.Preview}
}

// classes returns those that the migrations leave, that exports declares, or that a binding names.
func (p *Project) classes() []string {
	var all []string
	for _, m := range p.upload.Migrations {
		all = slices.DeleteFunc(all, func(class string) bool {
			return slices.Contains(m.Deleted, class) || m.Renamed[class] != ""
		})
		all = slices.AppendSeq(slices.Concat(all, m.New, m.Transferred), maps.Values(m.Renamed))
	}
	for class, d := range p.upload.Declared {
		if d.State == "" || d.State == "created" {
			all = append(all, class)
		}
	}

	all = slices.AppendSeq(all, maps.Values(p.upload.Bindings))
	slices.Sort(all)
	return slices.Compact(all)
}

func (p *Project) sourceDir() string {
	main := filepath.ToSlash(filepath.Clean(p.main.text()))
	first, _, _ := strings.Cut(main, "/")
	isBuilt := p.redirected || slices.Contains([]string{"build", "dist", "node_modules"}, first) ||
		strings.HasPrefix(first, ".") && first != ".."
	if isBuilt || !isFile(from(p.dir, main)) {
		return p.home
	}
	return filepath.Dir(from(p.dir, main))
}

// readAuxiliary reads Vite's auxiliaryWorkers, whose paths begin in dir.
func (p *Project) readAuxiliary(workers *value, dir string) {
	for _, w := range workers.list() {
		p.auxiliary = append(p.auxiliary, from(dir, w.need("configPath")))
	}
}

// findSourceDir returns the directory of the Wrangler file from which Vite built an auxiliary
// Worker, because its secrets are there. If that file is gone, it returns the build's directory.
func (p *Project) findSourceDir(top *value) string {
	file := from(p.dir, cmp.Or(top.get("userConfigPath").text(), top.get("configPath").text()))
	if dir, err := realPath(filepath.Dir(file)); err == nil && isFile(file) {
		return dir
	}
	return p.dir
}
