package cmd

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestNoTextEmptiesADirectory reads all texts of the module. What a data directory holds may be the
// only good copy: a node that cannot go on with it gets another one, and the old one stays.
func TestNoTextEmptiesADirectory(t *testing.T) {
	t.Parallel()
	broken := regexp.MustCompile(`"\s*\+\s*"|\s+(// )?`) // strings and comments over several lines
	fresh := regexp.MustCompile("empty `?--data")
	advice := regexp.MustCompile(
		`([Ee]mpty|[Ww]ipe|[Cc]lear|[Ee]rase) (the|its|this|that|your|a) (data )?director`)
	check := func(path, text string, what *regexp.Regexp, after ...string) {
		for _, at := range what.FindAllStringIndex(text, -1) {
			if !slices.ContainsFunc(after, func(s string) bool {
				return strings.HasSuffix(text[:at[0]], s)
			}) {
				t.Errorf("%s: %q may be read as: empty it", path, text[max(0, at[0]-20):at[1]])
			}
		}
	}
	err := fs.WalkDir(os.DirFS(".."), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Name() == ".cache" { // other modules, and earlier versions of this one
			return fs.SkipDir
		}
		if ext := filepath.Ext(path); err != nil || d.IsDir() || ext != ".go" && ext != ".md" ||
			strings.HasSuffix(path, "_test.go") {
			return err
		}
		b, err := os.ReadFile(filepath.Join("..", path))
		if err != nil {
			return err
		}
		text := broken.ReplaceAllStringFunc(string(b), func(s string) string {
			if s[0] == '"' {
				return ""
			}
			return " "
		})
		check(path, text, fresh, "another, ", "new, ")
		check(path, text, advice, "advises to ")
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
