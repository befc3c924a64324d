package wrangler

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// A Use is a place where a project names a binding or an API that Ringfence lacks.
type Use struct {
	Place string // FILE:LINE:COLUMN
	Name  string
}

// FindUnsupported returns the missing bindings, and the missing globals and members of modules that
// the project's own code uses. Call it after Bundle. load must load a module in place of the
// Worker's code, and return its exception. The runtime itself thus says what it lacks, and no list
// can get out of date.
//
// Packages are searched only for imports of WebAssembly: most of them name APIs that they never
// use in a Worker.
func (p *Project) FindUnsupported(load func(code []byte) error) ([]Use, error) {
	if p.bundled == nil {
		return p.missingAt, nil
	}
	scratch := *p // the bundler's warnings were given already
	scratch.Warnings, scratch.Files = nil, nil
	b := &bundler{p: &scratch, c: p.bundled.c, unenv: p.bundled.unenv,
		inputs: maps.Clone(p.bundled.inputs), packages: p.bundled.packages}
	entry := from(p.dir, p.main.text())
	uses := slices.Concat(p.missingAt, p.wasmImports, b.listUnfitModels())
	mentions, err := b.findMentions(entry)
	if err != nil {
		return uses, err
	}
	gaps, err := b.probe(mentions, "", load)
	found := selectUnsupported(mentions, gaps)
	// The project may bring a polyfill. Loading it takes time, so only a suspect one is loaded.
	isGlobal := func(m mention) bool { return !m.isBinding && !m.isImport() }
	if slices.ContainsFunc(found, isGlobal) {
		if gaps, err := b.probe(mentions, entry, load); err == nil {
			found = selectUnsupported(mentions, gaps)
		}
	}
	for _, m := range found {
		if m.isBinding {
			m.path = binding.LackBinding(m.path, p.upload.Missing[m.path]).String()
		}
		uses = append(uses, Use{fmt.Sprintf("%s:%d:%d", b.shown(m.file), m.line, m.column), m.path})
	}
	return uses, err
}

// A gap is the first part of a path that the runtime lacks.
type gap struct {
	Depth   int  // counted from 1; 0: it lacks none
	Refused bool // it exists, but throws when used
}

//go:embed probe.js
var probeSource string

// probe looks up the paths in the runtime, after running the module first unless that is "".
func (b *bundler) probe(mentions []mention, first string,
	load func([]byte) error) (gaps map[string]gap, err error) {
	o := b.options("")
	o.EntryPoints, o.Sourcemap = nil, api.SourceMapNone
	o.Stdin = &api.StdinOptions{Contents: probeCode(mentions, first), ResolveDir: b.p.dir}
	out, err := runBundler(o, b.shown)
	if err != nil {
		return nil, err
	}
	return readGaps(load(out.code))
}

// probeCode returns the module that probe runs.
func probeCode(mentions []mention, first string) string {
	paths, imports := map[string]bool{}, map[string]bool{}
	for _, m := range mentions {
		paths[quote(m.path)] = true
		module, _, _ := strings.Cut(m.path, ".")
		if m.isImport() {
			imports[module] = true
		}
	}
	if first != "" {
		imports[first] = true
	}
	code := probeSource + "await probe({"
	for _, module := range slices.Sorted(maps.Keys(imports)) {
		code += fmt.Sprintf("%s: () => import(%[1]s),", quote(module))
	}
	return code + "}, [" + strings.Join(slices.Sorted(maps.Keys(paths)), ",") + "])"
}

// readGaps takes the exception with which a probe ends.
func readGaps(err error) (gaps map[string]gap, _ error) {
	_, results, ok := strings.Cut(fmt.Sprint(err), "Error: probed ")
	if ok {
		err = json.NewDecoder(strings.NewReader(results)).Decode(&gaps)
	}
	return gaps, err
}

// selectUnsupported returns the mentions that would throw, with paths that end at their gaps.
func selectUnsupported(mentions []mention, gaps map[string]gap) (found []mention) {
	// A file that reads a name without using it tests for it, and has a fallback. That does not
	// help with a refused name, which passes the test.
	tested := map[[2]string]bool{}
	for _, m := range mentions {
		if m.role == isRead || m.role == isTested {
			tested[[2]string{m.file, m.path}] = true
		}
	}
	for _, m := range mentions {
		g, parts := gaps[m.path], strings.Split(m.path, ".")
		name, last := strings.Join(parts[:g.Depth], "."), g.Depth == len(parts)
		switch {
		case m.isBinding:
			found = append(found, m)
		case g.Depth == 0, m.role == isTested:
		case !g.Refused && tested[[2]string{m.file, name}]:
		// Any other undefined member may be data, such as process.env.NAME.
		case g.Refused, last && m.role == isCalled, !last && g.Depth == 1:
			m.path = name
			found = append(found, m)
		}
	}
	compare := func(a, b mention) int {
		return cmp.Or(cmp.Compare(a.file, b.file), a.line-b.line, cmp.Compare(a.path, b.path))
	}
	slices.SortStableFunc(found, compare)
	return slices.CompactFunc(found, func(a, b mention) bool { return compare(a, b) == 0 })
}
