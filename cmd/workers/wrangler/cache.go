package wrangler

import (
	"encoding/json"
	"fmt"

	"github.com/evanw/esbuild/pkg/api"
)

// Cache makes later bundles of a project quick. It keeps the parsed files, and whether the code
// needs Buffer, which otherwise takes a second pass. The zero value is ready.
// One bundle at a time may use it.
type Cache struct {
	options string // of the bundles that it serves; empty: none
	prelude string
	context api.BuildContext
	current bundler // the context's plugin runs on it
}

// key returns all that a context of the bundler depends on, before the second pass.
func (b *bundler) key(entry string) string {
	options, _ := json.Marshal(b.c) // it has only strings
	return fmt.Sprintf("%q", []string{string(options), b.p.dir, entry, b.unenv, b.c.tsconfig,
		fmt.Sprint(b.c.noBundle)})
}

// remember prepares bundles like the one that b has made.
func (c *Cache) remember(b *bundler, key, entry string) {
	if c == nil || len(b.c.listLateShims()) > 0 ||
		c.options == key && c.prelude == b.c.Prelude &&
			c.current.c.URLPattern == b.c.URLPattern {
		return
	}
	if c.context != nil {
		c.context.Dispose()
	}
	*c = Cache{prelude: b.c.Prelude,
		current: bundler{p: b.p, c: b.c, unenv: b.unenv}}
	o := c.current.options(entry)
	if context, err := api.Context(o); err == nil {
		c.options, c.context = key, context
	}
}

// bundle returns nil if b must bundle by itself: also after a mistake, which b then describes.
// Code that has needed Buffer keeps it.
func (c *Cache) bundle(b *bundler, key string) *output {
	if c == nil || c.options != key {
		return nil
	}
	c.current.inputs, c.current.packages = b.inputs, b.packages
	r := c.context.Rebuild()
	if len(r.Errors) > 0 {
		return nil
	}
	out, err := newOutput(r)
	if err != nil || c.prelude == "" && preludeFor(out) != "" {
		return nil
	}
	if b.addsURLPattern(out) != c.current.c.URLPattern {
		return nil
	}
	if b.c.chooseWasmShim(out) != "" || b.p.search.isOn && out.usesFiles() {
		return nil // such a shim hides whether it is still needed, so it is not cached
	}
	b.c.Prelude, b.c.URLPattern = c.prelude, c.current.c.URLPattern
	b.p.Warnings = append(b.p.Warnings, describe(r.Warnings, b.shown)...)
	return out
}
