package wrangler

import (
	"encoding/hex"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
	"github.com/go-sourcemap/sourcemap"

	"github.com/ringfence/ringfence/actor/workers/bundling"
)

// A mention is a place where the project's own code names a part of the platform.
type mention struct {
	path         string // such as Intl.Segmenter or node:crypto.sign; or the name of a binding
	isBinding    bool
	role         role
	file         string
	line, column int
}

func (m mention) isImport() bool { return strings.Contains(m.path, ":") }

type role int

const (
	isRead   role = iota
	isCalled      // or constructed
	isTested      // by typeof, instanceof or in
	isStored      // in a variable, whose uses are mentions too
)

// searchedGlobals are the globals of workerd that Ringfence may lack, wholly or in part.
var searchedGlobals = strings.Fields(`globalThis self global AbortSignal Array ArrayBuffer Atomics
	Buffer Cache CacheStorage Cloudflare CompressionStream DecompressionStream Error EventSource
	ExtendableEvent FetchEvent FinalizationRegistry Float16Array HTMLRewriter Intl Iterator JSON Map
	Math Navigator Object Performance PerformanceEntry PerformanceMark PerformanceMeasure
	PerformanceObserver Promise PromiseRejectionEvent ReadableStream ReadableStreamBYOBReader RegExp
	Response ScheduledEvent SharedArrayBuffer TailEvent Temporal TraceEvent URL URLPattern
	Uint8Array WeakRef WebAssembly caches console crypto navigator performance process scheduler`)

// These begin the identifiers of a global, and of a module, whose name follows in hexadecimal.
const (
	globalMark = "ringfence_global_"
	importMark = "ringfence_module_"

	// packageStub replaces a package's file, and has every export. It cannot be CommonJS itself: the
	// bundler takes a .mjs file, or one in a package of the type "module", for an ES module.
	packageStub = `export * from "` + anyExports + `"; export default {}`
	anyExports  = "ringfence_any_exports"
)

// markPlatform bundles the project's own files, and renames globals and the platform's modules. The
// bundler offers no syntax tree, but this way it resolves scopes and drops types and unused code.
func (b *bundler) markPlatform(entry string) (*output, error) {
	o := b.options(entry)
	o.Inject, o.KeepNames, o.Define = nil, false, map[string]string{}
	for _, name := range searchedGlobals {
		o.Define[name] = globalMark + name
	}
	maps.Copy(o.Define, b.c.Define)
	o.Plugins = slices.Insert(o.Plugins, 0, api.Plugin{Name: "mark", Setup: func(p api.PluginBuild) {
		p.OnResolve(api.OnResolveOptions{Filter: "."},
			func(a api.OnResolveArgs) (none api.OnResolveResult, _ error) {
				if a.Path == anyExports {
					return api.OnResolveResult{Namespace: shimSpace, Path: anyExports}, nil
				}
				module := bundling.PlatformModule(a.Path)
				if module == "" || b.c.Alias[a.Path] != "" || a.PluginData != nil {
					return none, nil
				}
				if r, err := b.resolve(p, a); err != nil || !b.isPlatform(r) {
					return none, err
				}
				return api.OnResolveResult{Namespace: shimSpace,
					Path: importMark + hex.EncodeToString([]byte(module))}, nil
			})
		p.OnLoad(api.OnLoadOptions{Filter: "."}, func(a api.OnLoadArgs) (api.OnLoadResult, error) {
			switch {
			case a.Namespace != "file":
				return api.OnLoadResult{Contents: new(`module.exports = {}`)}, nil
			case isOwn(b.name(a.Path)) || a.With["type"] == "json":
				return api.OnLoadResult{}, nil
			}
			return api.OnLoadResult{Contents: new(packageStub)}, nil
		})
	}})
	return runBundler(o, b.shown)
}

// isPlatform is false for an installed package with the name of a module of Node.
func (b *bundler) isPlatform(r api.OnResolveResult) bool {
	return r.External || r.Namespace == shimSpace ||
		b.unenv != "" && strings.HasPrefix(r.Path, b.unenv)
}

const markedModule = `(` + importMark + `\w+)`

var (
	// moduleForms are the bundler's expressions for a module, from the inside out.
	moduleForms = []string{`require_` + markedModule + `\(\)`,
		`__toESM\(` + markedModule + `(?:, 1)?\)`,
		`await Promise\.resolve\(\)\.then\(\(\) => ` + markedModule + `\)`,
		`\(` + markedModule + `\)`}

	dottedName  = regexp.MustCompile(`[\w$]+(?:\.[\w$]+)*`)
	imported    = regexp.MustCompile(`(import_[\w$]+) = ` + markedModule)
	declaration = regexp.MustCompile(`(?:var|let|const) ([\w$]+|\{[^{}]*\}) = $`)
	testedKey   = regexp.MustCompile(`"([\w$]+)" in $`)
)

// A scanner reads the output of markPlatform.
type scanner struct {
	code      string
	positions *sourcemap.Consumer
	bindings  map[string]string // the missing ones
	variables map[string]variable
	found     []mention

	line, start, indent int // of the current line
}

// A variable holds a path until its block ends, which the indentation shows.
type variable struct {
	path   string
	indent int
}

func (b *bundler) findMentions(entry string) ([]mention, error) {
	out, err := b.markPlatform(entry)
	if err != nil {
		return nil, err
	}
	return scanMarked(out, b.p.upload.Missing)
}

// scanMarked finds the mentions in the output of markPlatform.
func scanMarked(out *output, missing map[string]string) (_ []mention, err error) {
	s := scanner{code: string(out.code), bindings: missing, variables: map[string]variable{}}
	if s.positions, err = sourcemap.Parse("", out.sourceMap); err != nil {
		return nil, nil // the map is empty, and so is the code
	}
	for _, form := range moduleForms { // each becomes an identifier of the same length
		pattern := regexp.MustCompile(form)
		s.code = pattern.ReplaceAllStringFunc(s.code, func(text string) string {
			name := pattern.FindStringSubmatch(text)[1]
			return name + strings.Repeat("_", len(text)-len(name))
		})
	}
	for _, m := range imported.FindAllStringSubmatch(s.code, -1) {
		s.variables[m[1]] = variable{path: s.resolve(m[2])}
	}
	for line := range strings.Lines(s.code) {
		s.line, s.indent = s.line+1, len(line)-len(strings.TrimLeft(line, " "))
		maps.DeleteFunc(s.variables, func(_ string, v variable) bool { return v.indent > s.indent })
		for _, at := range dottedName.FindAllStringIndex(line, -1) {
			s.scanName(s.start+at[0], s.start+at[1])
		}
		s.start += len(line)
	}
	return s.found, nil
}

// resolve returns the path that an identifier stands for, or "".
func (s *scanner) resolve(identifier string) string {
	if digits, ok := strings.CutPrefix(identifier, importMark); ok {
		module, _ := hex.DecodeString(strings.TrimRight(digits, "_")) // markPlatform wrote them
		return string(module)
	}
	if name, ok := strings.CutPrefix(identifier, globalMark); ok {
		return name
	}
	return s.variables[identifier].path
}

func (s *scanner) scanName(start, end int) {
	before, after := s.code[max(0, start-500):start], s.code[end:]
	parts := strings.Split(s.code[start:end], ".")
	for i, name := range parts[1:] {
		if s.bindings[name] != "" && strings.TrimRight(parts[i], "0123456789") == "env" &&
			s.beginsToken(start) {
			s.add(mention{path: name, isBinding: true}, start)
		}
	}
	generated := strings.HasPrefix(parts[0], "import_") || strings.HasPrefix(parts[0], "ringfence_")
	isProperty := strings.HasSuffix(strings.TrimSuffix(before, "..."), ".") ||
		strings.HasPrefix(after, ":")
	if parts[0] = s.resolve(parts[0]); parts[0] == "" || isProperty ||
		!generated && !s.beginsToken(start) {
		return
	}
	name, how := strings.Join(parts, "."), isRead
	switch {
	case strings.HasPrefix(after, "("),
		strings.HasSuffix(before, "(0, ") && strings.HasPrefix(after, ")("):
		how = isCalled
	case strings.HasSuffix(before, "typeof "), strings.HasSuffix(before, "instanceof "):
		how = isTested
	case testedKey.MatchString(before):
		name, how = name+"."+testedKey.FindStringSubmatch(before)[1], isTested
	case strings.HasPrefix(after, ";") && declaration.MatchString(before):
		how = isStored
		s.declare(declaration.FindStringSubmatch(before)[1], name)
	}
	if name = normalizePath(name); name != "" {
		s.add(mention{path: name, role: how}, start)
	}
}

// declare notes the variables of a declaration, whose target is a name or { a, b: c }.
func (s *scanner) declare(target, value string) {
	if !strings.HasPrefix(target, "{") {
		s.variables[target] = variable{value, s.indent}
		return
	}
	for field := range strings.SplitSeq(strings.Trim(target, "{}"), ",") {
		key, name, renamed := strings.Cut(strings.TrimSpace(field), ": ")
		if !renamed {
			name = key
		}
		if dottedName.FindString(key) == key {
			s.variables[name] = variable{value + "." + key, s.indent}
		}
	}
}

var promiseMethods = []string{"then", "catch", "finally"}

// normalizePath removes globalThis and a module's default. It returns "" for the project's data.
func normalizePath(name string) string {
	switch parts := strings.Split(name, "."); {
	case len(parts) == 1:
	case parts[1] == "env":
		return ""
	case parts[0] == "globalThis" || parts[0] == "self" || parts[0] == "global":
		if !slices.Contains(searchedGlobals, parts[1]) {
			return ""
		}
		return normalizePath(strings.Join(parts[1:], "."))
	case strings.Contains(parts[0], ":") && slices.Contains(promiseMethods, parts[1]):
		return "" // of the promise that import() returns
	case parts[1] == "default" && strings.Contains(parts[0], ":"):
		return normalizePath(strings.Join(slices.Delete(parts, 1, 2), "."))
	}
	return name
}

func (s *scanner) locate(at int) (file string, line, column int) {
	file, _, line, column, _ = s.positions.Source(s.line, at-s.start)
	return file, line, column + 1
}

// beginsToken is false within a string or comment, all of which maps to one position.
func (s *scanner) beginsToken(at int) bool {
	_, line, column := s.locate(at)
	_, lineBefore, columnBefore := s.locate(at - 1)
	// The position of a statement may also cover its indentation.
	if at-s.start == s.indent {
		_, lineBefore, columnBefore = s.locate(s.start - 1)
	}
	return line != lineBefore || column != columnBefore
}

func (s *scanner) add(m mention, at int) {
	if m.file, m.line, m.column = s.locate(at); m.file != "" && isOwn(m.file) {
		m.file = path.Clean(m.file)
		s.found = append(s.found, m)
	}
}
