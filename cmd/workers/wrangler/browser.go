package wrangler

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/node/deploy"
)

// The key browser of a package.json can disable a file or a package: the module is then empty, and
// need not exist. The bundler does not tell a plugin which modules these are, and empties one only
// if no plugin has loaded it. So the plugin leaves it the files that may be disabled.

// mayBeDisabled reports whether a file belongs to a package, or to a project with the key browser.
func (b *bundler) mayBeDisabled(name string, a api.OnLoadArgs) bool {
	if a.Namespace != "file" || len(a.With) > 0 {
		return false
	}
	if !isOwn(name) {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for dir := filepath.Dir(a.Path); ; dir = filepath.Dir(dir) {
		if _, ok := b.packages.of(dir).Browser.(map[string]any); ok || dir == filepath.Dir(dir) {
			return ok
		}
	}
}

// loadsAlike reports whether the bundler by itself would load or refuse a file as `loaded` does.
func (c *codeOptions) loadsAlike(name string, in deploy.Input) bool {
	ext := path.Ext(name)
	isRefused := in.Loader == "wasm" && !c.Wasm && !c.standsInForNext(name)
	return ext != "" && in.Loader == extensionLoaders[ext] &&
		(isRefused || slices.Contains([]string{"jsx", "ts", "tsx", "json", ""}, in.Loader))
}

// hasSize tells a file that was read as it is from one that was converted from UTF-16.
func hasSize(file string, size int) bool {
	info, err := os.Stat(file)
	return err == nil && info.Size() == int64(size)
}

// jsxEverywhere makes the bundler's own loaders those of extensionLoaders.
var jsxEverywhere = map[string]api.Loader{
	".js": api.LoaderJSX, ".mjs": api.LoaderJSX, ".cjs": api.LoaderJSX}

// rewordRefusal gives the bundler's refusal of a type of file the words that `loaded` has for it.
// It returns nil for any other message.
func (b *bundler) rewordRefusal(text string) error {
	if _, key, ok := strings.Cut(text, `" files: `); ok && strings.HasPrefix(text, "No loader ") {
		name := b.loadedAs(key)
		_, err := b.c.loaded(b.shown(name), b.c.loaderOf(name), nil)
		return err
	}
	return nil
}
