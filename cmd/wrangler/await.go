package wrangler

import (
	"bytes"
	"encoding/base64"
	"errors"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

// QuickJS has no hook for `await`, so AsyncLocalStorage would lose its store there. The runtime
// carries the store in Promise.prototype.then, which a lowered `await` calls.
var withoutAwait = map[string]bool{"async-await": false}

// usesAsyncHooks reports whether `await` must be lowered. unenv's node:events imports the module
// too, but keeps no store.
func (out *output) usesAsyncHooks(unenv string) bool {
	const module = "node:async_hooks"
	return out.meta.imports(module, unenv) && bytes.Contains(out.code, []byte(quote(module)))
}

// rebuild bundles what has been bundled before, without `await` if lower is true.
func rebuild(o api.BuildOptions, lower bool, name func(string) string) (*output, error) {
	if lower {
		lowered := o
		lowered.Supported = withoutAwait
		if r := api.Build(lowered); len(r.Errors) == 0 {
			return newOutput(r)
		}
	}
	r := api.Build(o)
	if len(r.Errors) > 0 {
		return nil, failure(r.Errors, name)
	}
	out, err := newOutput(r)
	if err != nil || !lower {
		return out, err
	}
	return out.lowerBelowTop()
}

// standIn has the length and the precedence of `await`.
const standIn = "~-~-~"

// lowerBelowTop lowers a bundle that has `await` at its top level. The bundler refuses that, but
// says where each one is. So other operators take their places while it lowers the rest.
func (out *output) lowerBelowTop() (*output, error) {
	o := api.TransformOptions{Format: api.FormatESModule, Target: api.ES2024,
		Supported: withoutAwait}
	lines := strings.SplitAfter(string(out.code), "\n")
	for _, e := range api.Transform(string(out.code), o).Errors {
		if l := e.Location; l != nil && l.Line <= len(lines) && l.Column < len(lines[l.Line-1]) {
			line := lines[l.Line-1]
			if rest, ok := strings.CutPrefix(line[l.Column:], "await"); ok {
				lines[l.Line-1] = line[:l.Column] + standIn + rest
			}
		}
	}
	o.Sourcemap, o.SourcesContent = api.SourceMapExternal, api.SourcesContentExclude
	lines = append(lines, "export {}\n", // without an export, it could be taken for CommonJS
		"//# sourceMappingURL=data:application/json;base64,",
		base64.StdEncoding.EncodeToString(out.sourceMap))
	r := api.Transform(strings.Join(lines, ""), o)
	if len(r.Errors) > 0 || bytes.Contains(out.code, []byte(standIn)) {
		return nil, errors.New("cannot bundle the project: `for await` at the top level is not " +
			"supported by Ringfence together with node:async_hooks; move it into a function")
	}
	code := bytes.ReplaceAll(r.Code, []byte(standIn), []byte("await "))
	return &output{code: code, sourceMap: r.Map, meta: out.meta}, nil
}
