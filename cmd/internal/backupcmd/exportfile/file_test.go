package exportfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestFileIsReplacedOnlyWhenKept writes through a link. The link and the file's mode stay.
func TestFileIsReplacedOnlyWhenKept(t *testing.T) {
	dir := t.TempDir()
	path, link := filepath.Join(dir, "backup"), filepath.Join(dir, "latest")
	if err := errors.Join(os.WriteFile(path, []byte("old"), 0o600), os.Chmod(path, 0o640),
		os.Symlink(path, link)); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"old", "new"} {
		f, err := Create(link)
		if err != nil {
			t.Fatal(err)
		}
		if _, err = io.WriteString(f, "new"); err == nil && want == "new" {
			_, err = f.Keep("")
		}
		f.Discard()
		got, _ := os.ReadFile(path)
		files, _ := os.ReadDir(dir)
		st, _ := os.Stat(link)
		if err != nil || string(got) != want || len(files) != 2 || st.Mode() != 0o640 {
			t.Errorf("got %q, want %q; files %v, mode %v, %v", got, want, files, st.Mode(), err)
		}
	}
	for _, bad := range []string{dir, filepath.Join(dir, "none", "backup")} {
		if _, err := Create(bad); err == nil || !strings.Contains(err.Error(), "directory") {
			t.Errorf("%s: %v", bad, err)
		}
	}
}

func TestUnreadableFileMayHaveObjects(t *testing.T) {
	dir := t.TempDir()
	write := func(text string) func(string) error {
		return func(path string) error { return os.WriteFile(path, []byte(text), 0o600) }
	}
	loop := func(path string) error { return os.Symlink(path, path) }
	mkdir := func(path string) error { return os.Mkdir(path, 0o700) }

	for name, c := range map[string]struct {
		prepare     func(path string) error
		has, failed bool
	}{
		"none":       {prepare: func(string) error { return nil }},
		"empty":      {prepare: write(seal(t, ""))},
		"other":      {prepare: write("text")},
		"export":     {prepare: write(seal(t, plain)), has: true},
		"unopenable": {prepare: loop, failed: true},
		"unreadable": {prepare: mkdir, failed: true},
	} {
		path := filepath.Join(dir, name)
		f, err := Create(path)
		if err := errors.Join(err, c.prepare(path)); err != nil {
			t.Fatal(err)
		}

		if has, err := f.ReplacesObjects(); has != c.has || (err != nil) != c.failed {
			t.Errorf("%s: got %t, %v", name, has, err)
		}
		f.Discard()
	}
}
