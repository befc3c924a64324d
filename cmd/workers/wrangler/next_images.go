package wrangler

import (
	"bytes"
	"maps"
	"regexp"
	"slices"
)

// OpenNext imports the two modules of WebAssembly with which next/og draws images, whether or not
// the app draws any. They must not select V8, or no app of Next.js would run without Node.js. So on
// QuickJS they are stand-ins, and only an attempt to instantiate one fails.

const nextImagesStandIn = `export default { [Symbol.toStringTag]: "WebAssembly.Module" }`

const nextImagesNeedV8 = "next/og cannot draw images on QuickJS; if the app uses it, pass " +
	"--engine v8 to `ringfence dev`, or once to `ringfence deploy`"

var (
	nextImagesFile = regexp.MustCompile(`next/dist/compiled/@vercel/og/(resvg|yoga)\.wasm(\?|$)`)
	// Wrangler uploads a module under its digest and the name of its file.
	nextImagesPart = regexp.MustCompile(`^[0-9a-f]{40}-(resvg|yoga)\.wasm(\?module)?$`)
)

// isOpenNext reports whether OpenNext has built the main module of an upload. Other Workers import
// files of the same names because they need them.
func isOpenNext(code []byte) bool { return bytes.Contains(code, []byte("openNextVersion")) }

// standsInForNext reports whether an input is replaced with nextImagesStandIn.
func (c *codeOptions) standsInForNext(name string) bool {
	return !c.Wasm && (nextImagesFile.MatchString(name) ||
		c.openNext && nextImagesPart.MatchString(name))
}

// warnOfWasm returns the warning for a bundle that may need WebAssembly on QuickJS, if any.
func (c *codeOptions) warnOfWasm(out *output) []string {
	isStandIn := func(key string) bool { return c.standsInForNext(inputName(key)) }
	switch {
	case slices.ContainsFunc(slices.Collect(maps.Keys(out.meta.Inputs)), isStandIn):
		return []string{nextImagesNeedV8}
	case c.mayNeedWasm(out):
		return []string{usesWasmOnQuickJS}
	}
	return nil
}
