package wrangler

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
)

// A project of Cloudflare Pages is a directory that a build has written. It becomes a Worker with
// assets.

const (
	pagesKey    = "pages_build_output_dir"
	pagesWorker = "_worker.js"
	pagesRoutes = "_routes.json"

	pagesProduction = "production"
)

// pagesIgnored is what Pages does not serve, in the form of ignoreFile.
const pagesIgnored = "/_worker.js\n/_worker.js.map\n/_routes.json\n/functions\n/.wrangler\n" +
	"node_modules\n.git\n.DS_Store"

// readPagesProduction returns the keys of a production deployment. To Pages that is the project
// itself, under its own name. The top level often has the values for development.
func (p *Project) readPagesProduction(top *value) *value {
	if env := top.get("env").get(pagesProduction); env != nil {
		return p.mergeEnvironment(top, env)
	}
	return top
}

// readPages reads only the key. The rest is in the directory, which other commands do not need.
func (p *Project) readPages(keys *value, names bindingNames) {
	dir := keys.get(pagesKey)
	if dir.text() == "" {
		return
	}
	for _, key := range []string{"main", "assets"} {
		if v := keys.get(key); !v.empty() {
			v.fail("a Pages project cannot have %s; remove it, or %s", key, pagesKey)
		}
	}

	if names["CF_PAGES"] == nil { // frameworks test for it
		p.upload.Vars["CF_PAGES"] = []byte(`"1"`)
	}

	p.pages = dir
	p.assets = &value{doc: dir.doc, at: dir.at,
		is: table{{doc: dir.doc, at: dir.at, path: dir.path, key: "directory", is: dir.is}}}
	p.upload.Assets = &deploy.Assets{Binding: names.add(dir, "ASSETS"),
		HTMLHandling: program.PagesHandling}
}

// findPagesCode sets the main module and the routes, from the output of the build.
func (p *Project) findPagesCode(a *deploy.Assets) error {
	dir := from(p.dir, p.pages.text())
	a.NotFoundHandling = "single-page-application"
	if p.looksFor(filepath.Join(dir, "404.html")) {
		a.NotFoundHandling = "404-page"
	}

	main := filepath.Join(dir, pagesWorker)
	switch {
	case p.looksFor(main) && isFile(main):
	case exists(main):
		main = filepath.Join(main, "index.js")
		p.code.noBundle = true // its modules may name each other without "./"
	case p.looksFor(filepath.Join(p.home, "functions")):
		return fmt.Errorf("%s: Ringfence does not compile the folder functions; %s",
			p.pages.place(), adviseCompiling(dir))
	default:
		p.main = nil
		return nil
	}
	p.main = &value{doc: p.pages.doc, at: p.pages.at, path: p.pages.path, is: main}
	if file := findNewer(filepath.Join(p.home, "functions"), main); file != "" {
		p.warn(p.pages, "%s has changed since %s was built, so its old code runs; %s", shown(file),
			pagesWorker, adviseCompiling(dir))
	}

	var err error
	a.RunWorkerFirst, err = p.readPagesRoutes(filepath.Join(dir, pagesRoutes))
	return err
}

func adviseCompiling(dir string) string {
	return fmt.Sprintf("run `npx wrangler pages functions build --outdir %s --output-routes-path "+
		"%s` after the project's build", shown(filepath.Join(dir, pagesWorker)),
		shown(filepath.Join(dir, pagesRoutes)))
}

// findNewer returns a file below dir that has changed after the file than, or "".
func findNewer(dir, than string) (newer string) {
	built, err := os.Stat(than)
	if err != nil {
		return ""
	}

	_ = filepath.WalkDir(dir, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return nil // what cannot be read was not compiled either
		}
		if info, err := entry.Info(); err == nil && info.ModTime().After(built.ModTime()) {
			newer = file
			return fs.SkipAll
		}
		return nil
	})
	return newer
}

// readPagesRoutes returns the paths that run the code, in the form of run_worker_first.
func (p *Project) readPagesRoutes(file string) (patterns []string, _ error) {
	if !p.looksFor(file) {
		return []string{"/*"}, nil
	}
	d, err := readDocument(file)
	if err != nil {
		return nil, err
	}
	if len(d.root.get("include").list()) == 0 {
		d.root.fail(`"include" needs at least one path, such as "/*"`)
	}

	for _, list := range []struct{ key, mark string }{{"include", ""}, {"exclude", "!"}} {
		for _, v := range d.root.get(list.key).list() {
			rule := v.text()
			if !strings.HasPrefix(rule, "/") {
				v.fail("%s must begin with /", v.path)
			}
			patterns = append(patterns, list.mark+rule)
			if twin := twinOfRule(rule); twin != "" {
				patterns = append(patterns, list.mark+twin)
			}
		}
	}
	return patterns, d.err
}

// twinOfRule returns the other path that a rule matches, or "". To Pages, the last slash is optional.
func twinOfRule(rule string) string {
	if folder, ok := strings.CutSuffix(rule, "/*"); ok {
		return folder
	}
	if folder, ok := strings.CutSuffix(rule, "/"); ok {
		return folder
	}
	if strings.HasSuffix(rule, "*") {
		return ""
	}
	return rule + "/"
}
