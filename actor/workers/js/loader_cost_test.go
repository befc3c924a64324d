package js_test

import (
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js"
)

func TestLoadedCodeGetsItsLocalesFromTheNode(t *testing.T) {
	t.Parallel()
	if slices.Contains(js.SandboxFuncs(), "readLocale") {
		t.Error("each child unpacks all locales, which counts against limits.cpuMs")
	}

	s := newLoaderSite(t, js.Config{})
	s.is(`return use(env.LOADER.load(code(
		"return ['de-DE', 'en-US', 'de-DE'].map((l) => 1234.5.toLocaleString(l)).join(' ')")))`,
		`"1.234,5 1,234.5 1.234,5"`)
}

func TestALoadedFacetLearnsThatTheBudgetIsUsedUp(t *testing.T) {
	skipIfInstrumented(t, "an empty child takes 37 MiB of the 48 that loaded code may have")
	t.Parallel()
	p := newLoadingPad(t, js.Config{Budget: 96 << 20})
	p.want(`return app(ctx, env, "f").tick(110 << 20).catch((error) =>
		error.message.includes("its half of --workers-budget is used up") || error.message)`, "true")
}
