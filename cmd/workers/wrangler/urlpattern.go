package wrangler

import (
	"encoding/json"
	"os"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/bundling"
)

// A project that has this package keeps it as its URLPattern, in place of the runtime's. Versions
// of the package before 10 follow an older draft of the standard, and match other URLs.
const (
	urlPatternPackage = "urlpattern-polyfill"
	urlPatternMajor   = 10
	urlPatternShim    = shimPrefix + "urlpattern/global"
)

// lazyURLPattern is the code of urlPatternShim. It runs the package at the first use.
const lazyURLPattern = `const set = value => {
  Reflect.defineProperty(globalThis, "URLPattern", { value, writable: true, configurable: true })
  return value
}
Object.defineProperty(globalThis, "URLPattern", { configurable: true, set,
  get: () => set(require("` + urlPatternPackage + `/urlpattern").URLPattern) })`

// addsURLPattern reports whether a bundle names URLPattern, and the package is installed.
func (b *bundler) addsURLPattern(out *output) bool {
	if !bundling.HasWord(out.code, "URLPattern") {
		return false
	}
	var manifest struct{ Version string }
	text, err := os.ReadFile(findUp(b.p.dir, "node_modules/"+urlPatternPackage+"/package.json"))
	if err != nil || json.Unmarshal(text, &manifest) != nil {
		return false
	}
	major, _, _ := strings.Cut(manifest.Version, ".")
	n, err := strconv.Atoi(major)
	return err == nil && n >= urlPatternMajor
}
