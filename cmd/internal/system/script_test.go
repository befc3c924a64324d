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
