package pagetest

import (
	"os"
	"strings"
	"testing"
)

// Read returns the text of a page.
func Read(t testing.TB, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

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
