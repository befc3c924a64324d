package tree

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// readPages returns the module's pages by their paths from the root, and the source of all its Go
// files by folder.
func readPages(t *testing.T) (pages, source map[string]string) {
	t.Helper()
	pages, source = map[string]string{}, map[string]string{}
	top := root(t)
	err := filepath.WalkDir(top, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(top, path)
		if err != nil {
			return err
		}
		if d.IsDir() {
			if strings.HasPrefix(d.Name(), ".") && rel != "." && rel != ".github" ||
				d.Name() == "testdata" {
				return filepath.SkipDir
			}
			return nil
		}
		if ext := filepath.Ext(path); ext == ".md" || ext == ".go" {
			b, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			if ext == ".md" {
				pages[rel] = string(b)
			} else {
				source[filepath.Dir(rel)] += string(b)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return pages, source
}

var (
	pageLink    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	pageCode    = regexp.MustCompile("(?s)```.*?```")
	pageTest    = regexp.MustCompile("`((?:Test|Fuzz|Benchmark)[A-Z]\\w*)`")
	pageHeading = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notInAnchor = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// TestPages: what the pages link to is there, and so are the tests that they name.
func TestPages(t *testing.T) {
	pages, source := readPages(t)
	var all strings.Builder
	for _, src := range source {
		all.WriteString(src)
	}
	for name, text := range pages {
		for _, m := range pageLink.FindAllStringSubmatch(pageCode.ReplaceAllString(text, ""), -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			path, anchor, _ := strings.Cut(m[1], "#")
			target := name
			if path != "" {
				target = filepath.Join(filepath.Dir(name), path)
			}
			if _, err := os.Stat(filepath.Join(root(t), target)); err != nil {
				t.Errorf("%s links to %s: %v", name, m[1], err)
			} else if anchor != "" && !hasAnchor(pages[target], anchor) {
				t.Errorf("%s links to %s, which has no such heading", name, m[1])
			}
		}
		for _, m := range pageTest.FindAllStringSubmatch(text, -1) {
			if !strings.Contains(all.String(), "\nfunc "+m[1]+"(") {
				t.Errorf("%s names %s, which does not exist", name, m[1])
			}
		}
	}
}

// hasAnchor reports whether a heading of the page has the anchor that hosting sites give it.
func hasAnchor(page, anchor string) bool {
	for _, h := range pageHeading.FindAllStringSubmatch(page, -1) {
		if strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(h[1]), ""), " ",
			"-") == anchor {
			return true
		}
	}
	return false
}

// TestPageCode: the first Go blocks of a page stand in a folder whose tests run them. The tests of
// cmd/ringfence run README.md and the tutorial themselves.
func TestPageCode(t *testing.T) {
	pages, source := readPages(t)
	goBlock := regexp.MustCompile("(?s)```go\n(.*?)```")
	indent := regexp.MustCompile(`(?m)^\t+`)
	for _, p := range []struct {
		page, folder string
		blocks       int
	}{
		{"actor/README.md", "actor/docs", 2},
		{"actor/docs/flows.md", "actor/docs", 1},
		{"actor/docs/messages.md", "actor/docs", 3},
		{"actor/docs/schedules.md", "actor/docs", 1},
		{"actor/docs/dev.md", "cmd/internal/devcmd/gen/internal/billing", 1},
		{"actor/docs/find.md", "actor/docs", 2},
		{"transport/web/README.md", "actor/docs", 1},
		{"actor/sqlite/README.md", "actor/sqlite", 1},
		{"transport/client/README.md", "transport/client", 4},
	} {
		blocks := goBlock.FindAllStringSubmatch(pages[p.page], p.blocks)
		if len(blocks) != p.blocks {
			t.Errorf("%s has %d Go blocks, want %d", p.page, len(blocks), p.blocks)
		}
		code := indent.ReplaceAllString(source[p.folder], "")
		for _, b := range blocks {
			if !strings.Contains(code, indent.ReplaceAllString(b[1], "")) {
				t.Errorf("%s shows code that is not in %s:\n%s", p.page, p.folder, b[1])
			}
		}
	}
}

// TestReadingGuide: the functions with which a reader of the source begins are where
// node/README.md says.
func TestReadingGuide(t *testing.T) {
	pages, source := readPages(t)
	_, guide, _ := strings.Cut(pages["node/README.md"], "<!-- test: reading guide -->")
	guide, _, _ = strings.Cut(guide, "<!-- end -->")
	rows := regexp.MustCompile(
		"(?m)^\\| `([a-z/]+)` \\| `(?:(\\w+)\\.)?(\\w+)` \\|").FindAllStringSubmatch(guide, -1)
	if len(rows) == 0 {
		t.Fatal("README.md has no table of functions")
	}
	for _, r := range rows {
		if !regexp.MustCompile(`(?m)^func \(\w+ \*?` + r[2] + `\w*\) ` + r[3] +
			`\(`).MatchString(source[r[1]]) {
			t.Errorf("package %s has no method %s.%s", r[1], r[2], r[3])
		}
	}
}

// The map is useful only while it fits on one screen, and names folders that exist.
func TestPackageMap(t *testing.T) {
	pages, _ := readPages(t)
	_, table, _ := strings.Cut(pages["node/README.md"], "<!-- test: package map -->")
	table, _, _ = strings.Cut(table, "<!-- end -->")
	rows := regexp.MustCompile("(?m)^\\| (`[^|]+)\\|").FindAllStringSubmatch(table, -1)
	if len(rows) == 0 || len(rows) > 36 {
		t.Fatalf("the package map has %d rows, want 1 to 36", len(rows))
	}

	folders := regexp.MustCompile("`([^`{]+)(?:\\{(.+?)\\})?`")
	for _, row := range rows {
		for _, m := range folders.FindAllStringSubmatch(row[1], -1) {
			for name := range strings.SplitSeq(m[2], ",") {
				if _, err := os.Stat(filepath.Join(root(t), m[1], name)); err != nil {
					t.Errorf("the package map names a missing folder: %v", err)
				}
			}
		}
	}
}
