package tree

import (
	"regexp"
	"strings"
	"testing"
)

var (
	contributorsPage = regexp.MustCompile(
		`^(node|store|ring|actor/host|actor/workers/js|dist)/|CONTRIBUTING|node_modules`)
	// Code, output and link targets keep the program's own words.
	notProse = regexp.MustCompile("(?ms)```.*?```|^    [^\n]*|`[^`]*`|\"[^\"\n]*\"|\\]\\([^)]*\\)" +
		`|<!--.*?-->`)
)

// term is a pattern for words to avoid, and what to write instead.
type term struct{ avoid, write string }

var manualTerms = []term{
	{`moments|(takes? a|newest|latest|earlier|no) moment`, "restore point"},
	{`drills?`, "restore test"},
	{`(shard's|majority of (its|the)) copies|copies of (a|the|each) shard`, "replicas"},
	{`quicker|quickest`, "faster, fastest"},
	{`processors?`, "CPU"},
	{`calm`, "healthy"},
	{`anew`, "again"},
	{`also (if|when|after)`, "even if, even when, even after"},
	{`ends? with (exit )?code \d`, "exits with code"},
	{`(takes?|taken|puts?) back`, "roll back, restore"},
	{`under way`, "in progress, in flight"},
	{`callers? hears?`, "callers get"},
	{`cron lines?`, "cron expression"},
	{`by percent`, "gradual rollout"},
	{`stock class(es)?`, "built-in class"},
}

// readManual returns the prose of each page for users, as one line.
func readManual(t *testing.T) map[string]string {
	pages, _ := readPages(t)
	manual := map[string]string{}
	for name, text := range pages {
		if !contributorsPage.MatchString(name) {
			manual[name] = strings.Join(strings.Fields(notProse.ReplaceAllString(text, "…")), " ")
		}
	}
	return manual
}

// TestManualUsesTheFieldsTerms: readers search for the usual term, and miss a page that has a
// private word in its place.
func TestManualUsesTheFieldsTerms(t *testing.T) {
	manual := readManual(t)
	for _, w := range manualTerms {
		avoid := regexp.MustCompile(`\b(` + w.avoid + `)\b`)
		for name, prose := range manual {
			if found := avoid.FindString(strings.ToLower(prose)); found != "" {
				t.Errorf("%s says %q; write %q", name, found, w.write)
			}
		}
	}
}

// TestManualDescribesOneVersion: an operator finds all notes on old versions on one page.
func TestManualDescribesOneVersion(t *testing.T) {
	const upgrading = "cmd/docs/upgrading.md"
	version := regexp.MustCompile(`[ (](0\.[1-9]\d*\.\d+)`)
	measured := regexp.MustCompile(`Measured… on version \S+`) // a figure names its version
	for name, prose := range readManual(t) {
		m := version.FindStringSubmatch(measured.ReplaceAllString(prose, ""))
		if m != nil && name != upgrading && name != "CHANGELOG.md" {
			t.Errorf("%s has a note on version %s; move it to %s", name, m[1], upgrading)
		}
	}
}
