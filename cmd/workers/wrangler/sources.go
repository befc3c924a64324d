package wrangler

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/ringfence/ringfence/node/deploy"
)

// disabledPrefix begins the name of an input that the key browser of a package.json has emptied.
const disabledPrefix = "(disabled):"

// sources records what Rebundle needs.
func (b *bundler) sources(out *output, entry string) (*deploy.Sources, error) {
	s := &deploy.Sources{Entry: b.name(entry), Inputs: map[string]deploy.Input{},
		ReadOnly: b.p.redirected || b.p.command.line != "" || b.p.pages != nil}
	for _, key := range slices.Sorted(maps.Keys(out.meta.Inputs)) {
		name := b.loadedAs(key)
		in, ok := b.inputs[name]
		if !ok {
			in.Loader = "js"
		}
		in.Imports = out.meta.resolved(key, b.loadedAs)
		s.Inputs[name] = in
		if !ok || strings.HasPrefix(name, shimPrefix) {
			continue
		}
		file := from(b.p.dir, name)
		pkg := b.packages.of(filepath.Dir(file))
		if pkg.isPure(file) {
			b.c.Pure = append(b.c.Pure, name)
		}
		if pkg.Type == "module" && slices.Contains(typedByPackage, filepath.Ext(name)) {
			b.c.Modules = append(b.c.Modules, name)
		}
	}
	var err error
	s.Options, err = b.c.encode()
	return s, err
}

var typedByPackage = []string{".js", ".jsx", ".ts", ".tsx"}

// loadedAs returns the name of an input without the query or attributes of its import.
func (b *bundler) loadedAs(key string) string {
	if _, ok := b.inputs[key]; ok {
		return key
	}
	key, _, _ = strings.Cut(key, " with {")
	key, _, _ = strings.Cut(key, "?")
	return key
}

// resolved returns the names of the inputs that one imports, by the text of each import.
func (m *metafile) resolved(key string, name func(string) string) (all map[string]string) {
	for _, i := range m.Inputs[key].Imports {
		if _, ok := m.Inputs[i.Path]; ok && !i.External {
			if all == nil {
				all = map[string]string{}
			}
			all[cmp.Or(i.Original, i.Path)] = name(i.Path)
		}
	}
	return all
}

// packageFile is what the bundler takes from a package.json, beside the paths of modules.
type packageFile struct {
	dir         string
	Type        string
	SideEffects any
	Browser     any
}

// packageFiles has the package.json that applies in each directory.
type packageFiles map[string]*packageFile

func (all packageFiles) of(dir string) *packageFile {
	if all[dir] == nil {
		all[dir] = &packageFile{dir: dir}
		if text, err := os.ReadFile(filepath.Join(dir, "package.json")); err == nil {
			text = bytes.TrimPrefix(text, []byte(bom))
			_ = json.Unmarshal(text, all[dir]) // the bundler has reported mistakes
		} else if up := filepath.Dir(dir); up != dir {
			all[dir] = all.of(up)
		}
	}
	return all[dir]
}

func (pkg *packageFile) isPure(file string) bool {
	globs, ok := pkg.SideEffects.([]any)
	if !ok {
		return pkg.SideEffects == false
	}
	name := strings.TrimPrefix(filepath.ToSlash(file), filepath.ToSlash(pkg.dir)+"/")
	return !slices.ContainsFunc(globs, func(g any) bool {
		glob, _ := g.(string)
		if !strings.Contains(glob, "/") {
			glob = "**/" + glob
		}
		ok, _ := doublestar.Match(path.Clean(glob), name)
		return ok
	})
}

// compilerOptions are those of tsconfig.json that change the code which the bundler writes.
var compilerOptions = strings.Fields(`alwaysStrict experimentalDecorators importsNotUsedAsValues
	jsx jsxFactory jsxFragmentFactory jsxImportSource preserveValueImports strict target
	useDefineForClassFields verbatimModuleSyntax`)

// readTSConfig notes the compiler's options for the entry, and the files that they come from.
func (b *bundler) readTSConfig(entry string) {
	b.c.Compiler = map[string]json.RawMessage{}
	b.p.Files = append(b.p.Files, filepath.Join(b.p.dir, "tsconfig.json"))
	dir := filepath.Dir(entry)
	if file := cmp.Or(b.c.tsconfig, findUp(dir, "tsconfig.json"),
		findUp(dir, "jsconfig.json")); file != "" {
		b.extend(file, map[string]bool{})
	}
}

func (b *bundler) extend(file string, seen map[string]bool) {
	b.p.Files = append(b.p.Files, file)
	d, err := readDocument(file)
	if err != nil || seen[file] { // the bundler reports it
		return
	}
	seen[file] = true
	bases := list{d.root.get("extends")}
	if bases[0] != nil && bases[0].text() == "" {
		bases = bases[0].list()
	}
	for _, v := range bases {
		for _, end := range []string{"", ".json", "/tsconfig.json"} {
			base := from(filepath.Dir(file), v.text()+end)
			if !strings.HasPrefix(v.text(), ".") && !filepath.IsAbs(v.text()) {
				base = findUp(filepath.Dir(file), "node_modules/"+v.text()+end)
			}
			if v.text() != "" && isFile(base) {
				b.extend(base, seen)
				break
			}
		}
	}
	for _, v := range d.root.get("compilerOptions").table() {
		if slices.Contains(compilerOptions, v.key) {
			b.c.Compiler[v.key] = v.appendJSON(nil)
		}
	}
}
