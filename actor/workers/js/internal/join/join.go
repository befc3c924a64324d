package join

import (
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"unicode/utf8"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/actor/workers/bundling"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// A Module is an entry of a loaded Worker's modules.
type Module struct {
	Name   string
	Kind   string // js, cjs, text, data or json
	Source []byte
}

// Func is Join as a tool of the sandbox. Its arguments are main and [[name, kind, source]…], where
// a source is a string or bytes. It returns [code, sourceMap] as bytes.
func Func(a engine.Args) (any, error) {
	list := a.List(1)
	modules := make([]Module, len(list))
	for i := range list {
		m := list.List(i)
		modules[i] = Module{Name: m.Text(0), Kind: m.Text(1), Source: m.Bytes(2)}
		if modules[i].Source == nil {
			modules[i].Source = []byte(m.Text(2))
		}
	}

	code, sourceMap, err := Join(a.Text(0), modules)
	if err != nil {
		return nil, err
	}
	return []any{code, sourceMap}, nil
}

// Join returns one ES module with the exports of main, and its source map.
//
// An error reads as workerd's does after "Failed to start Worker:\nUncaught ". An import of a
// missing module is no error here. It throws when the importer runs, which may be never.
func Join(main string, modules []Module) (code, sourceMap []byte, err error) {
	j := &joiner{main: path.Clean(main), modules: make(map[string]Module, len(modules))}
	for _, m := range modules {
		m.Name = path.Clean(m.Name)
		if path.IsAbs(m.Name) || escapes(m.Name) {
			//lint:ignore ST1005 programs see this as an exception
			return nil, nil, fmt.Errorf("TypeError: Invalid module name %q.", m.Name)
		}
		j.modules[m.Name] = m
	}
	if m, ok := j.modules[j.main]; !ok {
		return nil, nil, errors.New("Error: No such module: " + main)
	} else if m.Kind != "js" {
		//lint:ignore ST1005 programs see this as an exception
		return nil, nil, errors.New("TypeError: Main module must be an ES module.")
	}

	r := api.Build(j.options())
	if len(r.Errors) > 0 {
		return nil, nil, describe(r.Errors[0])
	}
	for _, f := range r.OutputFiles {
		if filepath.Ext(f.Path) == ".map" {
			sourceMap = []byte(plainNames.Replace(string(f.Contents)))
		} else {
			// Stacks show these names, as those of the functions that run modules late.
			code = bundling.RepairLoops([]byte(plainNames.Replace(string(f.Contents))))
		}
	}
	return code, sourceMap, nil
}

// A joiner is the bundler's plugin, which runs on many goroutines. Nothing changes it meanwhile.
type joiner struct {
	main    string
	modules map[string]Module // by their clean names
}

func (j *joiner) options() api.BuildOptions {
	o := bundling.Options()
	o.AbsWorkingDir = "/"
	if runtime.GOOS == "windows" {
		o.AbsWorkingDir = `C:\`
	}
	// The entry has a fixed name, because the bundler would look for a pattern on the disk.
	o.EntryPoints = []string{"main"}
	o.TsconfigRaw = "{}"
	// For browsers, it would define process.env.NODE_ENV.
	o.Platform = api.PlatformNeutral
	o.Define = map[string]string{"require": "globalThis.require"} // an ES module has none
	o.Plugins = []api.Plugin{{Name: "join", Setup: func(build api.PluginBuild) {
		build.OnResolve(api.OnResolveOptions{Filter: ".*"}, j.resolve)
		build.OnLoad(api.OnLoadOptions{Filter: ".*"}, j.load)
	}}}
	return o
}

var (
	unexpectedToken = regexp.MustCompile(`^Unexpected "(.*)"$`)
	missingExport   = regexp.MustCompile(`^No matching export in "(.*)" for import "(.*)"$`)
)

// describe words the bundler's most common messages as V8 does.
func describe(m api.Message) error {
	if err, ok := m.Detail.(error); ok {
		return err
	}

	text := plainNames.Replace(m.Text)
	text = unexpectedToken.ReplaceAllString(text, "Unexpected token '$1'")
	text = missingExport.ReplaceAllString(text,
		"The requested module './$1' does not provide an export named '$2'")
	text = strings.Replace(text, "Unexpected end of file", "Unexpected end of input", 1)
	if l := m.Location; l != nil {
		column := utf8.RuneCountInString(l.LineText[:min(l.Column, len(l.LineText))])
		text += fmt.Sprintf("\n  at %s:%d:%d", plainNames.Replace(l.File), l.Line, column)
	}
	return errors.New("SyntaxError: " + text)
}
