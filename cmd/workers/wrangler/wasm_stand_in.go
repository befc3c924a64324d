package wrangler

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/bundling"
)

// Some packages begin to compile WebAssembly while they load, and never need the result. In workerd
// that rejects, and the Worker loads. Others test for WebAssembly, and have a fallback. So on
// QuickJS a bundle gets a stand-in, which no such test sees.
const (
	// globalWasmShim defines the global, for a bundle without a test.
	globalWasmShim = shimPrefix + "wasm/global"
	// memberWasmShim replaces only expressions such as WebAssembly.compile.
	memberWasmShim = shimPrefix + "wasm/members"
)

const wasmStandIn = `const make = () => {
  const text = "WebAssembly is not supported by Ringfence on QuickJS; use --engine v8"
  const all = { validate: () => false }
  for (const name of ["CompileError", "LinkError", "RuntimeError"]) {
    all[name] = class extends Error {}
    all[name].prototype.name = name
  }
  for (const name of ["compile", "compileStreaming", "instantiate", "instantiateStreaming"]) {
    all[name] = async () => { throw new all.CompileError(text) }
  }
  for (const name of ["Exception", "Global", "Instance", "Memory", "Module", "Table", "Tag"]) {
    all[name] = function () { // libraries try these, so the text is none that gets logged
      throw new all.CompileError("cannot run WebAssembly on QuickJS; use --engine v8")
    }
  }
  return Object.defineProperty(all, Symbol.for("ringfence.refused"), { value: true })
}
`

var wasmMembers = strings.Fields(`CompileError Exception Global Instance LinkError Memory Module
	RuntimeError Table Tag compile compileStreaming instantiate instantiateStreaming validate`)

// wasmShimText returns the code of one of the two shims, by the end of its name.
func wasmShimText(form string) string {
	if form == "global" {
		return wasmStandIn + `if (!("WebAssembly" in globalThis)) Object.defineProperty(globalThis,
  "WebAssembly", { value: make(), writable: true, configurable: true })`
	}

	var text strings.Builder
	text.WriteString(wasmStandIn + "const all = make()\n")
	for _, name := range wasmMembers {
		fmt.Fprintf(&text, "const _%s = all.%[1]s\nexport { _%[1]s as \"WebAssembly.%[1]s\" }\n", name)
	}
	return text.String()
}

var (
	// These match the bundler's output, which has one form of spaces and quotes.
	usesWasm  = regexp.MustCompile(`WebAssembly\.(?:` + strings.Join(wasmMembers, "|") + `)\b`)
	testsWasm = regexp.MustCompile(`typeof (?:[\w$]+\.)?WebAssembly\b|"WebAssembly"|` +
		`\.WebAssembly(?:[^.\w]|$)`)
	definesWasm = regexp.MustCompile(`\.WebAssembly (?:\?\?|\|\|)?= `)
)

// chooseWasmShim returns the shim that a bundle needs, or "".
func (c *codeOptions) chooseWasmShim(out *output) string {
	if c.Wasm {
		return ""
	}

	// The patterns are slow on megabytes, so they see only the lines that matter.
	var lines []byte
	if bundling.HasWord(out.code, "WebAssembly") {
		for line := range strings.Lines(string(out.code)) {
			if strings.Contains(line, "WebAssembly") {
				lines = append(lines, line...)
			}
		}
	}

	switch {
	case !usesWasm.Match(lines), definesWasm.Match(lines):
		return ""
	case testsWasm.Match(lines):
		return memberWasmShim
	}
	return globalWasmShim
}

const usesWasmOnQuickJS = "the code uses WebAssembly, which fails on QuickJS; if the Worker " +
	"needs it, pass --engine v8 to `ringfence dev`, or once to `ringfence deploy`"

// mayNeedWasm reports whether a bundle seems to have no fallback. The constructors do not count:
// packages such as long try them, and catch the exception.
func (c *codeOptions) mayNeedWasm(out *output) bool {
	return c.WasmShim == globalWasmShim && (bytes.Contains(out.code, []byte("WebAssembly.compile")) ||
		bytes.Contains(out.code, []byte("WebAssembly.instantiate")))
}
