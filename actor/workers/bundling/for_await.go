package bundling

import (
	"fmt"
	"regexp"
	"slices"
)

// The `for await` of QuickJS does not wait for the iterator's return(), and also calls that after
// the last item. So the bundler lowers these loops.
var withoutForAwait = map[string]bool{"for-await": false}

// loopParts match, in order, all places where a lowered loop uses its own variables.
var loopParts = []*regexp.Regexp{
	regexp.MustCompile(`for \(var iter\d* = __forAwait`),
	regexp.MustCompile(`\), more\d*, temp\d*, error\d*; more\d* = !\(.*; more\d* = false\) \{\n`),
	regexp.MustCompile(` temp\d*\.value\)*;\n`),
	regexp.MustCompile(`\} catch \(temp\d*\) \{\s+error\d* = \[temp\d*\];\s+\} finally \{\s+` +
		`try \{\s+more\d* && \(.*\s+\} finally \{\s+if \(error\d*\)\s+throw error\d*\[0\];`),
}

var (
	loopVariable = regexp.MustCompile(`\b(iter|more|temp|error)\d*\b`)
	loopCleanup  = regexp.MustCompile(`(?s)(more\d*) && \((.*throw )(error\d*)\[0\]`)
)

// syncAdapter matches the bundler's wrapper of a synchronous iterator. If an item is a rejected
// promise, it leaves the iterator open, and a generator's `finally` never runs.
var syncAdapter = regexp.MustCompile(`(?m)^(var __forAwait\d* = \((obj\d*),.* = \((key\d*),.*` +
	`, (done\d*) = .*\}\), )(no\d*)\)`)

const closingAdapter = `$1(e) => { try { if ($3 === "next" && !$4) $2.return?.() } catch {} ` +
	`$5(e) })`

// RepairLoops corrects two mistakes in the bundler's lowered loops. They never clear their
// variables, so a loop that is tried again throws its earlier error even if it succeeds. And at the
// top level, those variables clash with others of the same name. No line moves, so the source map
// still fits.
func RepairLoops(code []byte) []byte {
	heads := loopParts[0].FindAllIndex(code, -1)
	if heads != nil {
		// This makes a copy, as it must: the bundler may keep its output.
		code = syncAdapter.ReplaceAll(code, []byte(closingAdapter))
		heads = loopParts[0].FindAllIndex(code, -1)
	}
	// Inner loops come first, and do not match any more once they have new names.
	for i, head := range slices.Backward(heads) {
		for _, at := range slices.Backward(findLoopParts(code, head[0])) {
			part := loopCleanup.ReplaceAll(code[at[0]:at[1]],
				[]byte("$1 && ($1 = false, ${2}[${3}[0], $3 = null][0]"))
			part = loopVariable.ReplaceAll(part, fmt.Appendf(nil, "__${1}%d", i))
			code = slices.Replace(code, at[0], at[1], part...)
		}
	}
	return code
}

// findLoopParts returns the ranges of all loopParts, or nil if one is missing.
func findLoopParts(code []byte, from int) (ranges [][2]int) {
	for _, part := range loopParts {
		at := part.FindIndex(code[from:])
		if at == nil {
			return nil
		}
		ranges = append(ranges, [2]int{from + at[0], from + at[1]})
		from += at[1]
	}
	return ranges
}
