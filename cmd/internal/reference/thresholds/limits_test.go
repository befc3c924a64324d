package thresholds

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

const (
	root       = "../../../.."
	limitsPage = "cmd/docs/limits.md"

	// maxLimitRows keeps limitsPage short enough to read before designing an application.
	maxLimitRows = 100
)

var (
	limitCell   = regexp.MustCompile(`(?m)^\|[^|\n]*\|([^|<\n]*)(?:<!--(.*?)-->)?`)
	limitNumber = regexp.MustCompile(`(\d[\d,]*(?:\.\d+)?)(?: ([KMG]iB|ms|s|minute|hour|day)s?\b)?`)

	// pageUnits gives the bytes or nanoseconds in each unit that limitNumber matches.
	pageUnits = map[string]time.Duration{"": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30,
		"ms": time.Millisecond, "s": time.Second, "minute": time.Minute, "hour": time.Hour,
		"day": 24 * time.Hour}
)

// TestLimits: each number in the second column of the page's tables equals the constant that the
// cell's comment names. Each limit that package actor exports has a row there or in the template,
// and the page stays short.
func TestLimits(t *testing.T) {
	content, err := os.ReadFile(filepath.Join(root, limitsPage))
	if err != nil {
		t.Fatal(err)
	}
	page := string(content)

	switch n := countRows(page); {
	case n == 0:
		t.Fatalf("%s has no table", limitsPage)
	case n > maxLimitRows:
		t.Errorf("%s has %d rows, want at most %d; move those that few programs meet to "+
			"thresholds.tmpl", limitsPage, n, maxLimitRows)
	}

	src := newConstants(root)
	named := checkNumbers(t, src, page)

	defs, err := src.folder("actor")
	if err != nil {
		t.Fatal(err)
	}
	for name := range defs {
		ref := "actor." + name
		limit := strings.HasPrefix(name, "Max") ||
			strings.HasPrefix(name, "Idempotent")
		if limit && !named[ref] && !strings.Contains(rows, strconv.Quote(ref)) {
			t.Errorf("neither %s nor thresholds.tmpl has a row for %s", limitsPage, ref)
		}
	}
}

// countRows returns the number of rows in a page's tables, without their headers.
func countRows(text string) int {
	const headerLines = 2
	return strings.Count(text, "\n|") - headerLines*strings.Count(text, "\n|---")
}

// checkNumbers compares the page's numbers with their constants, and returns the constants' names.
func checkNumbers(t *testing.T, src *constants, page string) map[string]bool {
	t.Helper()
	named := map[string]bool{}
	for _, cell := range limitCell.FindAllStringSubmatch(page, -1) {
		numbers := limitNumber.FindAllStringSubmatch(cell[1], -1)
		refs := strings.Fields(cell[2])
		if len(numbers) != len(refs) {
			t.Errorf("%s: %s: %d numbers, and %d constants", limitsPage, cell[0], len(numbers),
				len(refs))
			continue
		}

		for i, n := range numbers {
			name, _, _ := strings.Cut(refs[i], "*")
			named[name] = true

			actual, err := src.number(refs[i])
			if err != nil {
				t.Errorf("%s names %s: %v", limitsPage, refs[i], err)
				continue
			}

			documented, _ := strconv.ParseFloat(strings.ReplaceAll(n[1], ",", ""), 64)
			if documented*float64(pageUnits[n[2]]) != float64(actual) {
				t.Errorf("%s says %s, but %s is %d", limitsPage, n[0], refs[i], actual)
			}
		}
	}
	return named
}
