package wrangler

import (
	"cmp"
	"path/filepath"

	"github.com/ringfence/ringfence/actor/js/binding"
)

// Outline is the part of a configuration that relates its Worker to others. It needs no build.
type Outline struct {
	Worker   string
	Bindings map[string]string // as in deploy.Upload
	External []binding.Binding
	// Auxiliary are the Wrangler files of the other Workers that Vite has built.
	Auxiliary []string
	Databases []binding.Database
}

// Outline returns the outline of a project that was read without an error.
func (p *Project) Outline() *Outline {
	return &Outline{p.Name, p.upload.Bindings, p.upload.External, p.auxiliary, p.databases}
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
