package wrangler

import (
	"slices"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/actor/workers/bundling"
)

// probe marks a path that the bundler must resolve without our plugin.
type probe struct{}

// isInstalled reports whether an import such as "events" means a package, and not Node's module.
// Wrangler reserves these names only under nodejs_compat_v2.
func (b *bundler) isInstalled(build api.PluginBuild, a api.OnResolveArgs) bool {
	if !b.c.PrefersPackages || !slices.Contains(bundling.NodeModules, a.Path) ||
		a.Namespace == shimSpace || isBelow(a.Importer, b.unenv) {
		return false
	}
	r := build.Resolve(a.Path, api.ResolveOptions{ResolveDir: a.ResolveDir, Kind: a.Kind,
		PluginData: probe{}})
	return len(r.Errors) == 0 && r.Namespace == "file"
}
