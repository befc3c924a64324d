package pagetest

import (
	"strings"
	"testing"
)

// FindPart returns the text between the named marker and its end. It fails the test if either is
// missing.
func FindPart(t testing.TB, page, name string) string {
	t.Helper()
	begin, end := "<!-- test: "+name+" -->", "<!-- end -->"
	_, rest, _ := strings.Cut(page, begin)
	part, _, found := strings.Cut(rest, end)
	if !found {
		t.Fatalf("the page has no part between %s and %s", begin, end)
	}
	return part
}
