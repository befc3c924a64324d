package wrangler

import (
	"testing"

	"github.com/ringfence/ringfence/actor/workers/program"
)

func TestWarnsOfBcrypt(t *testing.T) {
	for code, want := range map[string]string{
		`export * from "bcryptjs"`:  "uses bcryptjs, which takes seconds",
		`export * from "login"`:     "uses bcrypt-ts",
		`export default "bcryptjs"`: "",

		`export function f(r){throw Error("Illegal number of rounds (4-31): "+r)}`: "uses bcryptjs",
	} {
		enter(t, files{"src/index.ts": code,
			"node_modules/bcryptjs/index.js":                     "export function hash() {}",
			"node_modules/login/index.js":                        `export * from "bcrypt-ts"`,
			"node_modules/login/node_modules/bcrypt-ts/index.js": "export function hash() {}"})
		checkWarning(t, want)
	}
}

func TestWarnsOfASmallCPULimit(t *testing.T) {
	for limits, want := range map[string]string{
		`{"cpu_ms": 50}`:   "wrangler.jsonc:2:12: limits.cpu_ms allows only 50ms",
		`{"cpu_ms": 4999}`: "raise it to at least 5000",
		`{"cpu_ms": 5000}`: "", `{"cpu_ms": 0}`: "", `{}`: "",
	} {
		enter(t, files{"wrangler.jsonc": config(`"limits": ` + limits)})
		checkWarning(t, want)
	}
}

func checkWarning(t *testing.T, want string) {
	t.Helper()
	p, _ := build(t, Options{})
	if want == "" {
		same(t, p.Warnings, []string(nil))
	} else {
		says(t, p.Warnings, want)
		says(t, p.Warnings, "use --engine v8")
		p, _ = bundleFor(t, program.V8)
		same(t, p.Warnings, []string(nil))
	}
}
