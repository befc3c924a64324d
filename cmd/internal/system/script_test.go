package system

import (
	"strings"
	"testing"
)

func TestScriptsAreToldFromLaunchers(t *testing.T) {
	for line, want := range map[string]bool{
		"bash seed.sh":                    true,
		"python3.12 -u seed.py":           true,
		"python -m tools.seed":            true,
		"node --no-warnings bin/seed.mjs": true,
		"just seed":                       true,
		"bash --rcfile rc -c seed":        true,
		"bash --init-file rc seed.sh":     true,
		"bash -sc seed":                   true,

		"bash -i -c seed":                       false,
		"bash --norc -ic seed":                  false,
		"bash --rcfile rc -i":                   false,
		"bash -s an-argument":                   false,
		"bash -l":                               false,
		"python3":                               false,
		"timeout 60 ringfence":                  false,
		"node /usr/bin/ringfence import a.json": false,
		"node /usr/lib/node_modules/npm/bin/npx-cli.js": false,
		"node /opt/yarn/bin/yarn.js ringfence":          false,
	} {
		words := strings.Fields(line)
		if got := runsScript(words[0], words[1:]); got != want {
			t.Errorf("runsScript(%s) = %v, want %v", line, got, want)
		}
	}
}

func TestOnlyLaunchersStandBetweenAPromptAndATypedCommand(t *testing.T) {
	for chain, want := range map[string]bool{ // the parent comes first
		"node -r dotenv/config report.js < bash":                   true,
		"node node_modules/.bin/tsx a.ts < sh -c tsx < npm < bash": true,
		"node /usr/bin/ringfence < bash seed.sh < bash":            true,
		"node ringfence.js < bash":                                 true,
		"bash -c a;b < timeout 9 < bash":                           true,
		"bun seed.ts < bash":                                       true,
		"unheard-of < bash":                                        true,
		"flock a < bash seed.sh < bash":                            true,

		"bash -l < python3 terminal.py":                           false,
		"go run . < zsh":                                          false,
		"sh -c a < xargs < bash":                                  false,
		"find . -exec a < bash":                                   false,
		"node node_modules/.bin/ringfence < sh -c a < npm < bash": false,
		"node node_modules/ringfence/ringfence < pnpm < fish":     false,
	} {
		var all []ancestor
		for line := range strings.SplitSeq(chain, "<") {
			words := strings.Fields(line)
			all = append(all, ancestor{name: words[0], args: words[1:]})
		}
		if got := hasScript(all); got != want {
			t.Errorf("hasScript(%s) = %v, want %v", chain, got, want)
		}
	}
}
