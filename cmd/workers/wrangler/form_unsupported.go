package wrangler

import (
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/actor/workers/bundling"
	"github.com/ringfence/ringfence/cmd/internal/workers/subprocess"
	"github.com/ringfence/ringfence/node/deploy"
)

const probeModule = "ringfence-probe.js"

// formMention is a mention on its way from the child process.
type formMention struct {
	Path, File   string
	Line, Column int // 0: unknown
	Role         role
}

var searchFormInChild = subprocess.Func[formCode, []formMention]{Name: "search", Run: searchForm,
	Time: bundleTime, Memory: bundleMemory}

func init() { searchFormInChild.Serve() }

// FindUnsupported is Project.FindUnsupported for a form, of which ReadForm has made u. load must
// load an Upload, and return its exception.
func (f *Form) FindUnsupported(ctx context.Context, u *deploy.Upload,
	load func(*deploy.Upload) error) (uses []Use, _ error) {
	if f.Metadata.MainModule == "" {
		return nil, nil
	}
	all, err := searchFormInChild.Call(ctx,
		formCode{Main: f.Metadata.MainModule, Modules: f.Modules})
	if err != nil || len(all) == 0 {
		return nil, err
	}
	var mentions []mention
	for _, m := range all {
		mentions = append(mentions, mention{path: m.Path, file: m.File, line: m.Line,
			column: m.Column, role: m.Role})
	}

	probe := func(first string) (map[string]gap, error) {
		form := &Form{Engine: u.Engine, Metadata: Metadata{MainModule: probeModule},
			Modules: map[string]Module{}}
		if first != "" {
			maps.Copy(form.Modules, f.Modules)
		}
		form.Modules[probeModule] = Module{typeModule, []byte(probeCode(mentions, first))}
		trial := *u
		if err := new(Project).bundleForm(ctx, form, &trial); err != nil {
			return nil, err
		}
		return readGaps(load(&trial))
	}
	gaps, err := probe("")
	found := selectUnsupported(mentions, gaps)
	// The project may bring a polyfill.
	if slices.ContainsFunc(found, func(m mention) bool { return !m.isImport() }) {
		if gaps, err := probe("./" + cleanModuleName(f.Metadata.MainModule)); err == nil {
			found = selectUnsupported(mentions, gaps)
		}
	}

	for _, m := range found {
		if m.line > 0 {
			m.file += fmt.Sprintf(":%d:%d", m.line, m.column)
		}
		uses = append(uses, Use{m.file, m.path})
	}
	return uses, err
}

// searchForm returns the mentions that come from the project's own files.
func searchForm(f formCode) (all []formMention, _ error) {
	b := &formBundler{main: cleanModuleName(f.Main), modules: map[string]Module{},
		inputs: map[string]deploy.Input{}}
	for name, m := range f.Modules {
		name = cleanModuleName(name)
		b.modules[name] = m
		if formLoaders[m.Type] == "js" {
			b.inputs[name] = deploy.Input{Content: m.Content, Loader: "js"}
		}
	}
	out, err := b.markPlatform()
	if err != nil {
		return nil, err
	}
	mentions, err := scanMarked(out, nil)

	origins := map[string][]string{}
	for _, m := range mentions {
		m.file = inputName(m.file)
		// Without a source map, the place is one in Wrangler's bundle.
		if in, ok := b.inputs[m.file]; ok && b.modules[m.file+".map"].Type != typeSourceMap {
			if origins[m.file] == nil {
				origins[m.file] = listOrigins(string(in.Content))
			}
			if lines := origins[m.file]; m.line < len(lines) && lines[m.line] != "" {
				m.file, m.line, m.column = lines[m.line], 0, 0
			}
		}
		if isOwn(m.file) {
			all = append(all, formMention{m.path, m.file, m.line, m.column, m.role})
		}
	}
	return all, err
}

// originComment is the line that Wrangler's bundler writes before the code of each file.
var originComment = regexp.MustCompile(`^// (\S+\.[cm]?[jt]sx?|\S*node_modules/\S+)\n$`)

// listOrigins returns the file that each line of a bundle comes from, or "". Lines count from 1.
func listOrigins(code string) []string {
	origins := []string{""}
	for line := range strings.Lines(code) {
		file := origins[len(origins)-1]
		if m := originComment.FindStringSubmatch(line); m != nil {
			file = m[1]
		}
		origins = append(origins, file)
	}
	return origins
}

// markPlatform is that of bundler, for the JavaScript of a form. It reads no file.
func (b *formBundler) markPlatform() (*output, error) {
	o := b.c.buildOptions("/", storedSpace, func(build api.PluginBuild) {
		build.OnResolve(api.OnResolveOptions{Filter: ".*"},
			func(a api.OnResolveArgs) (api.OnResolveResult, error) {
				if module := bundling.PlatformModule(a.Path); module != "" {
					return api.OnResolveResult{Namespace: shimSpace,
						Path: importMark + hex.EncodeToString([]byte(module))}, nil
				}
				if r, err := b.resolve(a); err == nil && r.Namespace == storedSpace {
					return r, nil
				}
				return api.OnResolveResult{Path: a.Path, External: true}, nil
			})
		build.OnLoad(api.OnLoadOptions{Filter: ".*"},
			func(a api.OnLoadArgs) (api.OnLoadResult, error) {
				if a.Namespace == shimSpace {
					return api.OnLoadResult{Contents: new(`module.exports = {}`)}, nil
				}
				return b.load(a)
			})
	})
	o.TsconfigRaw = "{}"
	o.KeepNames = false
	o.Define = map[string]string{}
	for _, name := range searchedGlobals {
		o.Define[name] = globalMark + name
	}
	return runBundler(o, inputName)
}
