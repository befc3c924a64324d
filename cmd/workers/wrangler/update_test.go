package wrangler

import (
	"testing"
	"time"
)

func TestCodeUpdateStrategyIsRead(t *testing.T) {
	for strategy, want := range map[string]time.Duration{
		`null`:                                     0,
		`{"mode": "immediate"}`:                    0,
		`{"mode": "immediate", "max_delay": 9}`:    0,
		`{"mode": "deferred"}`:                     300 * time.Second,
		`{"mode": "deferred", "max_delay": 0}`:     0,
		`{"mode": "deferred", "max_delay": 1.001}`: 1001 * time.Millisecond,
		`{"mode": "deferred", "max_delay": 864e2}`: 24 * time.Hour,
	} {
		enter(t, files{"wrangler.jsonc": config(
			`"durable_objects": {"code_update_strategy": ` + strategy + `}`)})
		if p := mustRead(t, Options{}); p.upload.MaxDelay != want || len(p.Warnings) > 0 {
			t.Errorf("%s: got %v and %q, want %v", strategy, p.upload.MaxDelay, p.Warnings, want)
		} else if p.upload.HasStrategy != (strategy != "null") {
			t.Errorf("%s: HasStrategy is %v", strategy, p.upload.HasStrategy)
		}
	}
}

func TestInvalidCodeUpdateStrategyOnlyWarns(t *testing.T) {
	for strategy, want := range map[string]string{
		`"deferred"`:                                `must be an object with the key "mode"`,
		`{"max_delay": 5}`:                          `must be an object with the key "mode"`,
		`{"mode": "later"}`:                         `mode must be "immediate" or "deferred"`,
		`{"mode": ["a"]}`:                           `mode must be "immediate" or "deferred"`,
		`{"mode": "deferred", "max_delay": "5"}`:    "max_delay must be a number of seconds",
		`{"mode": "deferred", "max_delay": -1}`:     "max_delay must be a number of seconds",
		`{"mode": "deferred", "max_delay": 86401}`:  "max_delay must be a number of seconds",
		`{"mode": "deferred", "max_delay": 0.0015}`: "max_delay must be a number of seconds",
	} {
		enter(t, files{"wrangler.jsonc": config(
			`"durable_objects": {"code_update_strategy": ` + strategy + `}`)})
		p := mustRead(t, Options{})
		says(t, p.Warnings, want)
		same(t, p.upload.MaxDelay, time.Duration(0))
		same(t, p.upload.HasStrategy, false) // so the default counts
	}
}

func TestEachEnvironmentHasItsOwnCodeUpdateStrategy(t *testing.T) {
	enter(t, files{"own/wrangler.toml": `name = "app"
main = "index.js"
durable_objects.code_update_strategy = { mode = "deferred", max_delay = 30 }
[env.a.durable_objects.code_update_strategy]
mode = "deferred"
max_delay = 0.5
[env.b]
`})
	for env, want := range map[string]time.Duration{"": 30 * time.Second, "a": time.Second / 2,
		"b": 0} {
		same(t, mustRead(t, Options{Dir: "own", Env: env}).upload.MaxDelay, want)
	}
	says(t, mustRead(t, Options{Dir: "own", Env: "b"}).Warnings, "do not inherit durable_objects")
}
