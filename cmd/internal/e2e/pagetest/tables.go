package pagetest

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// FindTables returns the tables in a marked part of a page, as rows of cells. Row 0 is the head.
func FindTables(t *testing.T, text, marker string) (tables [][][]string) {
	t.Helper()
	text = FindPart(t, text, marker)
	for _, table := range regexp.MustCompile(`(?m)(^\|.*\n)+`).FindAllString(text, -1) {
		var rows [][]string
		for line := range strings.Lines(table) {
			if !strings.HasPrefix(line, "|---") {
				rows = append(rows, strings.Split(strings.Trim(line, "| \n"), " | "))
			}
		}
		tables = append(tables, rows)
	}
	if len(tables) == 0 {
		t.Fatalf("the part %q has no table", marker)
	}
	return tables
}

// FindAll returns the first group of each match of a pattern.
func FindAll(pattern, text string) (all []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

// CompareSets reports what only the page or only the code has, and what the page has twice.
func CompareSets(t *testing.T, what string, documented, actual []string) {
	t.Helper()
	for i, name := range documented {
		if !slices.Contains(actual, name) {
			t.Errorf("the manual has the %s %q, and the code does not", what, name)
		} else if slices.Index(documented, name) != i {
			t.Errorf("the manual has the %s %q twice", what, name)
		}
	}
	for _, name := range actual {
		if !slices.Contains(documented, name) {
			t.Errorf("the manual lacks the %s %q", what, name)
		}
	}
}
