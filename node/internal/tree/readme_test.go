package tree

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestReadmeQuotesTheBenchmarks: the README's figures are those that bench/peers last wrote.
func TestReadmeQuotesTheBenchmarks(t *testing.T) {
	pages, _ := readPages(t)
	readme := strings.Join(strings.Fields(pages["README.md"]), " ")
	for _, f := range []struct{ measured, quoted string }{
		{`Version ([^\s,]+)`, "on version %s,"},
		{`servers share (\d+) CPUs`, "sharing %s CPUs"},
		{"\\| `kill .*\n\\|  \\| outage p50 \\| (\\S+ ms)", "a median of %s"},
		{"\\| `spread` \\| ringfence \\| (\\S+)", " %s writes per second"},
	} {
		m := regexp.MustCompile(f.measured).FindStringSubmatch(pages["bench/README.md"])
		if m == nil {
			t.Errorf("bench/README.md has no figure that matches %q", f.measured)
		} else if want := fmt.Sprintf(f.quoted, m[1]); !strings.Contains(readme, want) {
			t.Errorf("README.md must say %q, as bench/README.md does", want)
		}
	}
}

// TestReadmeQuotesTheRatiosToPeers: of a peer's rows, the README quotes the one that is worst for
// Ringfence.
func TestReadmeQuotesTheRatiosToPeers(t *testing.T) {
	pages, _ := readPages(t)
	readme := strings.Join(strings.Fields(pages["README.md"]), " ")
	_, toNATS := lowestRatio(t, pages["bench/README.md"], "spread", "nats")
	workerd, toWorkerd := lowestRatio(t, pages["bench/README.md"], "js", "workerd")
	if !strings.HasSuffix(workerd, " processes)") {
		t.Errorf("%s cannot use all cores; measure it with more --workerd-processes", workerd)
	}

	for _, want := range []string{fmt.Sprintf(" %.2f times the rate of NATS", toNATS),
		fmt.Sprintf(" %.2f times the rate of %s", toWorkerd, workerd)} {
		if !strings.Contains(readme, want) {
			t.Errorf("README.md must say %q, as bench/README.md does", want)
		}
	}
}

// lowestRatio returns the name and the ratio of a system's best row in a workload.
func lowestRatio(t *testing.T, page, workload, system string) (name string, lowest float64) {
	t.Helper()
	const systemColumn, ratioColumn = 2, 9
	rows := regexp.MustCompile("\\| `" + workload + "` \\| ringfence .*\n(\\|  \\|.*\n)*")
	for row := range strings.Lines(rows.FindString(page)) {
		cells := strings.Split(row, "|")
		rowName := strings.TrimSpace(cells[systemColumn])
		ratio, err := strconv.ParseFloat(strings.TrimSpace(cells[ratioColumn]), 64)
		if err == nil && strings.HasPrefix(rowName, system) && (name == "" || ratio < lowest) {
			name, lowest = rowName, ratio
		}
	}

	if name == "" {
		t.Fatalf("bench/README.md has no ratio to %s in %s", system, workload)
	}
	return name, lowest
}

// TestReadmeLinksTheFieldsTerms: a reader who searches the README for the usual name of a feature
// finds a link to a page that uses that name too.
func TestReadmeLinksTheFieldsTerms(t *testing.T) {
	pages, _ := readPages(t)
	for _, term := range []string{"point-in-time recovery", "disaster recovery", "TTL", "mTLS",
		"durable execution", "secondary index", "transactional outbox", "canary", "backoff",
		"gradual rollout", "rolling upgrade", "throughput", "high availability", "load shedding"} {
		words := "(?i)" + strings.ReplaceAll(term, " ", `\s+`)
		link := regexp.MustCompile(`\[[^]]*` + words + `[^]]*\]\(([^)#]+)`)
		if m := link.FindStringSubmatch(pages["README.md"]); m == nil {
			t.Errorf("README.md has no link that says %q", term)
		} else if !regexp.MustCompile(words).MatchString(pages[m[1]]) {
			t.Errorf("README.md links %q to %s, which does not use the term", term, m[1])
		}
	}
}

// TestReadmeBeginsWithTheCore: each new feature wants a place at the top, where it would push out
// what a first reader needs.
func TestReadmeBeginsWithTheCore(t *testing.T) {
	pages, _ := readPages(t)
	lines := slices.Collect(strings.Lines(pages["README.md"]))
	if len(lines) > 160 {
		t.Errorf("README.md has %d lines, want at most 160", len(lines))
	}

	top := strings.Join(lines[:min(40, len(lines))], "")
	for _, want := range []string{"gossip", "hash ring", "mailbox", "a fence", "ringfence up",
		"go test ./...", "seed peers", "--join", "client.Dial", "ringfence bench"} {
		if !strings.Contains(top, want) {
			t.Errorf("the first 40 lines of README.md lack %q", want)
		}
	}
}
