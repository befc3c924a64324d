package wrangler

import (
	"testing"

	"github.com/ringfence/ringfence/actor/workers/compat"
)

func TestDateAndFlagsReachTheProgram(t *testing.T) {
	enter(t, files{"wrangler.toml": `name = "app"
		main = "src/index.ts"
		compatibility_date = 2025-01-01
		compatibility_flags = ["rpc"]
		env.test.compatibility_flags = ["nodejs_compat", "enable_request_signal"]`})
	p, u := build(t, Options{Env: "test"})
	same(t, p.Warnings, []string(nil))
	edited, err := Rebundle(u, nil)
	if err != nil {
		t.Fatal(err)
	}
	same(t, edited.Trial().Compat, compat.Settings{Date: "2025-01-01",
		Flags: []string{"enable_request_signal", "nodejs_compat"}})
}

func TestInvalidDatesAreRefused(t *testing.T) {
	for _, date := range []string{`"31/01/2024"`, `"2024-13-01"`, `"2024-1-1"`, `20240101`} {
		enter(t, files{"wrangler.jsonc": config(`"compatibility_date": ` + date)})
		_, err := Read(Options{})
		says(t, err, "wrangler.jsonc:2:1: compatibility_date")
	}
}

func TestFlagsThatAreNotHonouredWarn(t *testing.T) {
	for keys, want := range map[string]string{
		`"compatibility_flags": ["nodejs_compt"]`:  `:2:25: the compatibility flag "nodejs_compt"`,
		`"compatibility_flags": ["url_original"]`:  `"url_original" has no effect`,
		`"compatibility_flags": ["temporal"]`:      `"temporal" has no effect`,
		`"compatibility_flags": ["no_rpc", "rpc"]`: "no_rpc contradicts rpc",
		`"compatibility_date": "2099-01-01"`:       "is treated as " + compat.LatestDate,
		`"compatibility_date": "2025-01-01"`:       "as with expose_global_message_channel;",

		`"compatibility_flags": ["allow_irrevocable_stub_storage"]`: "stored stubs are not supported",
	} {
		enter(t, files{"wrangler.jsonc": config(keys),
			"src/index.ts": "export default { channel: typeof MessageChannel }"})
		p, _ := build(t, Options{})
		says(t, p.Warnings, want)
		same(t, len(p.Warnings), 1)
	}
}

func TestOutputOfABuildIsNotSearchedForFixedFlags(t *testing.T) {
	enter(t, files{"wrangler.jsonc": config(`"compatibility_date": "2025-01-01", "no_bundle": true`),
		"src/index.ts": "export default { channel: typeof MessageChannel }"})
	p, _ := build(t, Options{})
	same(t, p.Warnings, []string(nil))
}
