package tree

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// TestChangelogNamesTheVersion: the changelog begins with the version that the program prints.
func TestChangelogNamesTheVersion(t *testing.T) {
	find := func(file, pattern string) []string {
		b, err := os.ReadFile(filepath.Join(root(t), file))
		if err != nil {
			t.Fatal(err)
		}
		m := regexp.MustCompile(pattern).FindStringSubmatch(string(b))
		if m == nil {
			t.Fatalf("%s has no %s", file, pattern)
		}
		return m
	}
	version := find("node/config.go", `const Version = "([\d.]+)(-dev)?"`)
	want := version[1]
	if version[2] != "" {
		want += " (not released)"
	}
	if got := find("CHANGELOG.md", `(?m)^## (.*)`)[1]; got != want {
		t.Errorf("the changelog begins with %q, and node.Version calls for %q", got, want)
	}
}
