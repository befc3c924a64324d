//go:build slow

package conform

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
)

// subjects has the package that an app tries, and the part of it, unless the app has its name.
var subjects = map[string]string{
	"agents-chat":      "@cloudflare/ai-chat",
	"agents-mcp":       "agents: MCP",
	"agents-state":     "agents: state, schedules",
	"agents-subagents": "agents: sub-agents",
	"agents-workflows": "agents: workflows",
	"astro5":           "astro",
	"next":             "next: OpenNext, with incremental regeneration",
	"automerge":        "@automerge/automerge",
	"codemode":         "@cloudflare/codemode",
	"drizzle":          "drizzle-orm",
	"oauth-provider":   "@cloudflare/workers-oauth-provider",
	"sentry":           "@sentry/cloudflare",
	"tldraw":           "@tldraw/sync-core",
}

// TestManualListsResultsOfPackages writes the table from the files that TestApps holds true.
func TestManualListsResultsOfPackages(t *testing.T) {
	reasons := map[string]string{}
	for _, e := range parseTranscript(string(read(t, "testdata/apps/failing.txt"))) {
		app, reason, _ := strings.Cut(e.command, " | ")
		reasons[app] = reason
	}
	files, err := filepath.Glob("testdata/apps/*/transcript.txt")
	must(t, err)
	var same, onV8, failing []string
	for _, file := range files {
		app := filepath.Base(filepath.Dir(file))
		name, part, _ := strings.Cut(subjects[app], ": ")
		if name == "" {
			name = app
		}
		var pinned struct{ Dependencies map[string]string }
		packages := "testdata/apps/package.json"
		if hasOwnPackages(app) {
			packages = filepath.Join("testdata/apps", app, "package.json")
		}
		must(t, json.Unmarshal(read(t, packages), &pinned))
		if pinned.Dependencies[name] == "" {
			t.Errorf("subjects does not name the package of %s", app)
		}
		label := fmt.Sprintf("`%s@%s`", name, pinned.Dependencies[name])
		if part != "" {
			label += " (" + part + ")"
		}
		switch {
		case reasons[app+"@quickjs"] != "":
			onV8 = append(onV8, fmt.Sprintf("| %s | the same, but only on V8: %s |\n", label,
				reasons[app+"@quickjs"]))
		case reasons[app] == "":
			same = append(same, label)
		default:
			failing = append(failing, fmt.Sprintf("| %s | fails: %s |\n", label, reasons[app]))
		}
	}
	want := "| packages | result |\n|---|---|\n| " + strings.Join(same, ", ") +
		" | the same answers, and `deploy` accepts the app, on both engines |\n" +
		strings.Join(append(onV8, failing...), "")
	got := pagetest.FindPart(t, pagetest.Read(t, "../../../workers/README.md"), "packages")
	if strings.TrimSpace(got) != strings.TrimSpace(want) {
		t.Errorf("the table of packages in cmd/workers/README.md must be:\n%s", want)
	}
}
