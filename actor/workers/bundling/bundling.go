package bundling

import (
	"bytes"
	"encoding/base64"
	"slices"
	"unicode"

	"github.com/evanw/esbuild/pkg/api"
)

// Options returns the options that every bundle starts from. Pass its code through RepairLoops.
// The target is Wrangler's, and QuickJS has all of it: `using` and decorators are newer, and so are
// lowered.
func Options() api.BuildOptions {
	return api.BuildOptions{Outfile: "worker.js", Bundle: true, Format: api.FormatESModule,
		Target: api.ES2024, Supported: withoutForAwait,
		KeepNames: true, // libraries read constructor.name
		Sourcemap: api.SourceMapExternal, SourcesContent: api.SourcesContentExclude}
}

// WithSourceMap returns code with a comment that holds its source map, which may be nil. The last
// such comment counts. Without ours, the code's own could make the bundler read a file.
func WithSourceMap(code, sourceMap []byte) []byte {
	if sourceMap == nil {
		sourceMap = []byte(`{"version":3,"sources":[],"mappings":""}`)
	}
	return base64.StdEncoding.AppendEncode(slices.Concat(code,
		[]byte("\n//# sourceMappingURL=data:application/json;base64,")), sourceMap)
}

// HasWord reports whether code has a word. On megabytes, a regular expression is far slower.
func HasWord(code []byte, word string) bool {
	inWord := func(i int) bool {
		return i >= 0 && i < len(code) && (code[i] == '_' || code[i] == '$' ||
			unicode.IsLetter(rune(code[i])) || unicode.IsDigit(rune(code[i])))
	}
	for at := 0; ; at += len(word) {
		i := bytes.Index(code[at:], []byte(word))
		if at += i; i < 0 || !inWord(at-1) && !inWord(at+len(word)) {
			return i >= 0
		}
	}
}
