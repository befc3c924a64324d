package wrangler

import (
	"slices"
	"testing"
)

func TestCodeThatCompilesWebAssemblyLoads(t *testing.T) {
	const compiles = `const error = await WebAssembly.compile(new Uint8Array(8)).catch(e => e)
		const seen = [error.name, error instanceof WebAssembly.CompileError]
		`
	for more, want := range map[string]string{
		`const { Memory } = WebAssembly; seen.push(typeof Memory)`:     "function",
		`seen.push(typeof WebAssembly)`:                                "undefined",
		`seen.push(!!globalThis.WebAssembly || "WebAssembly" in self)`: "false",
	} {
		for _, u := range bundleBothWays(t, compiles+more+"\nthrow new Error(`<${seen}>`)") {
			_, err := tryLoad(t, u)
			says(t, err, "<CompileError,true,"+want+">")
		}
	}
}

func TestWebAssemblyWithoutATestSuggestsV8(t *testing.T) {
	for code, want := range map[string]bool{
		`export default () => WebAssembly.compile()`:                                   true,
		`export default () => typeof WebAssembly == "object" && WebAssembly.compile()`: false,
		`export default () => { try { new WebAssembly.Module() } catch {} }`:           false,
	} {
		enter(t, files{"src/index.ts": code})
		project, _ := build(t, Options{})
		form, _ := mustReadForm(t, makeForm(t, "", code))
		for _, p := range []*Project{project, form} {
			same(t, slices.Contains(p.Warnings, usesWasmOnQuickJS), want)
		}
	}
}
