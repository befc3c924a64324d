package wrangler

import (
	"bytes"
	"encoding/base64"
	"errors"
	"regexp"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

// Nodes of 0.2.0 carry the store of an AsyncLocalStorage only in Promise.prototype.then, which a
// lowered `await` calls. Later ones need nothing of this.
var withoutAwait = map[string]bool{"async-await": false}

// needsLowering reports whether `await` must be lowered. unenv's node:events imports the module
// too, but keeps no store.
func (out *output) needsLowering(c *codeOptions) bool {
	const module = "node:async_hooks"
	return !c.KeepsAwait && out.meta.imports(module, c.Unenv) &&
		bytes.Contains(out.code, []byte(quote(module)))
}

// rebuild bundles what has been bundled before, without `await` if lower is true.
func rebuild(o api.BuildOptions, lower bool, name func(string) string) (*output, error) {
	if lower {
		lowered := o
		lowered.Supported = withoutAwait
		if r := api.Build(lowered); len(r.Errors) == 0 {
			out, err := newOutput(r)
			if err == nil {
				out.code = markAsync(out.code)
			}
			return out, err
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

// loweredHead matches a line up to the body of a lowered function: an arrow function, a function or
// a method. The bundler moves all parameters but the simplest into the body.
var loweredHead = regexp.MustCompile(`(\([^()]*\) => )$|(?:^|[ (\[{])` +
	`((?:function(?: [^ (]+)?|#?[\pL\w$\\]+|"[^"]*"|\[[^\[\]]*\])\([^()]*\) \{\n *return )$`)

// markAsync writes `async` in front of the lowered functions again. Libraries ask whether a
// function is an AsyncFunction: without the mark, agents takes all methods for such, and makes each
// return a promise. No line moves, so the source map still fits.
func markAsync(code []byte) []byte {
	const call = "__async("
	var marked []byte
	for part := range bytes.SplitAfterSeq(code, []byte(call)) {
		before, found := bytes.CutSuffix(part, []byte(call))
		start := bytes.LastIndexByte(before, '\n') + 1
		if start > 0 && string(bytes.TrimSpace(before[start:])) == "return" {
			start = bytes.LastIndexByte(before[:start-1], '\n') + 1
		}
		if m := loweredHead.FindSubmatchIndex(before[start:]); found && m != nil {
			at := start + max(m[2], m[4])
			marked, part = append(append(marked, part[:at]...), "async "...), part[at:]
		}
		marked = append(marked, part...)
	}
	return marked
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
		return nil, errors.New("cannot bundle the project: nodes before 0.3.0 do not support " +
			"this top-level `await` together with node:async_hooks; move it into a function")
	}
	code := bytes.ReplaceAll(r.Code, []byte(standIn), []byte("await "))
	return &output{code: markAsync(code), sourceMap: r.Map, meta: out.meta}, nil
}
