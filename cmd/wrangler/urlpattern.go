package wrangler

import (
	"bytes"
	"encoding/json"
	"os"
	"regexp"
	"strconv"
	"strings"
)

// The global URLPattern comes from a package of the project. Its versions before 10 follow an
// older draft of the standard, and match other URLs.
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

// Code that tests for URLPattern, or has its own, runs without the package.
var bringsURLPattern = regexp.MustCompile(
	`(typeof|var|let|const|class|function) URLPattern\b|\.URLPattern (\?\?|\|\|)?= `)

// addsURLPattern reports whether a bundle names URLPattern, and the package is installed.
func (b *bundler) addsURLPattern(out *output) bool {
	if !hasWord(out.code, "URLPattern") {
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

func (b *bundler) warnOfURLPattern(out *output) {
	if !b.c.URLPattern && bytes.Contains(out.code, []byte("new URLPattern(")) &&
		!bringsURLPattern.Match(out.code) {
		b.p.Warnings = append(b.p.Warnings, "the code uses URLPattern, which needs a package; "+
			"run `npm install "+urlPatternPackage+"@"+strconv.Itoa(urlPatternMajor)+"`")
	}
}
