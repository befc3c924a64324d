//go:build slow

package conform

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A project is a directory of testdata/KIND, under one compatibility date.
type project struct {
	kind, name string
	date       string // empty: that of its files
	script     transcript
}

func (p project) join(names ...string) string {
	return filepath.Join("testdata", p.kind, p.name, filepath.Join(names...))
}

// each runs a test for each project of a kind.
func each(t *testing.T, kind string, test func(*testing.T, project)) {
	files, _ := filepath.Glob(filepath.Join("testdata", kind, "*", "transcript.txt"))
	if len(files) == 0 {
		t.Fatalf("testdata/%s has no projects", kind)
	}
	for _, file := range files {
		name := filepath.Base(filepath.Dir(file))
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, project{kind: kind, name: name, script: parseTranscript(string(read(t, file)))})
		})
	}
}

// eachDate runs a test under the project's own date, and then under those of the command `dates`.
func (p project) eachDate(t *testing.T, test func(*testing.T, project)) {
	t.Run("own-date", func(t *testing.T) { test(t, p) })
	dates, _ := p.script.find("dates")
	for _, p.date = range dates {
		t.Run(p.date, func(t *testing.T) { test(t, p) })
	}
}

var dateKey = regexp.MustCompile(`(compatibility_date"?\s*[:=]\s*")[^"]*`)

// copyFiles returns a copy of the project whose Wrangler files have its date, and the URL of the
// test's server. The other projects lie beside it, because they share files.
func (p project) copyFiles(t *testing.T) string {
	parent := ""
	if p.kind == "libraries" {
		parent = *npm // a bundler looks for packages in the directories above a project
	}
	root, err := os.MkdirTemp(parent, "projects")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(root) })
	must(t, os.CopyFS(root, os.DirFS(p.join(".."))))
	dir, origin := filepath.Join(root, p.name), startOrigin(t)
	must(t, filepath.WalkDir(dir, func(file string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasPrefix(d.Name(), "wrangler.") {
			return err
		}
		text := bytes.ReplaceAll(read(t, file), []byte("set by the test"), []byte(origin))
		if p.date != "" {
			text = dateKey.ReplaceAll(text, []byte("${1}"+p.date))
		}
		return os.WriteFile(file, text, 0o644)
	}))
	return dir
}
