//go:build slow

package dev

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// workspace is a program in the directory app, which is watched as dev does.
type workspace struct {
	t *testing.T
	w *Watcher
}

func newWorkspace(t *testing.T, files map[string]string, trees ...string) *workspace {
	t.Helper()
	s := &workspace{t: t}
	app := filepath.Join(t.TempDir(), "app")
	s.check(os.Mkdir(app, 0o755))
	t.Chdir(app)
	t.Setenv("GOPROXY", "off")
	s.write("go.mod", "module app\ngo 1.26\n")
	for name, text := range files {
		s.write(name, text)
	}
	var err error
	s.w, err = Watch(".", trees)
	s.check(err)
	t.Cleanup(func() { s.w.Close() })
	return s
}

func (s *workspace) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *workspace) write(name, text string) {
	s.t.Helper()
	s.check(os.MkdirAll(filepath.Dir(name), 0o755))
	s.check(os.WriteFile(name, []byte(text), 0o644))
}

// build does to the watcher what a build does.
func (s *workspace) build() {
	s.t.Helper()
	if f, err := (&Source{Package: "."}).files(s.t.Context()); err == nil {
		s.check(s.w.Follow(f))
	}
}

func (s *workspace) notices(what string) {
	s.t.Helper()
	select {
	case <-s.w.Changed:
	case <-time.After(10 * time.Second):
		s.t.Fatalf("%s was not noticed", what)
	}
}

func embedding(pattern string) string {
	return "package main\nimport \"embed\"\n//go:embed " + pattern + "\nvar f embed.FS\n"
}

// A watch ends with its directory, or moves away with it. So each case removes or replaces a
// directory, and then changes a file in the new one.
func TestDirectoriesMadeAnew(t *testing.T) {
	const importing, lib = "package main\nimport _ ", "package lib\n"
	for name, c := range map[string]struct {
		dir, file string
		files     map[string]string
		trees     []string
	}{
		"assets": {dir: "dist", file: "dist/app.js",
			files: map[string]string{"main.go": embedding("dist")}},
		"nested assets": {dir: "web", file: "web/dist/js/app.js",
			files: map[string]string{"main.go": embedding("web/dist")}},
		"hidden assets": {dir: "dist", file: "dist/_app/_a.js",
			files: map[string]string{"main.go": embedding("all:dist")}},
		"a pattern": {dir: "pages/en", file: "pages/en/a.html",
			files: map[string]string{"main.go": embedding("pages/*/*.html")}},
		"a package": {dir: "lib", file: "lib/a.go",
			files: map[string]string{"main.go": importing + `"app/lib"`}},
		"a nested package": {dir: "gen", file: "gen/v1/lib/a.go",
			files: map[string]string{"main.go": importing + `"app/gen/v1/lib"`}},
		"a replaced module": {dir: "../libs", file: "../libs/m/lib/a.go",
			files: map[string]string{"main.go": importing + `"m/lib"`,
				"../libs/m/go.mod": "module m\ngo 1.26\n",
				"go.mod":           "module app\ngo 1.26\nrequire m v0.0.0\nreplace m => ../libs/m\n"}},
		"a tree of --watch": {dir: "../tree", file: "../tree/a/b/a.go", trees: []string{"../tree"},
			files: map[string]string{"main.go": "package main"}},
	} {
		c.files[c.file] = lib
		begin := func(t *testing.T) (s *workspace, next string) {
			s, next = newWorkspace(t, c.files, c.trees...), filepath.Join(t.TempDir(), "next")
			s.check(os.CopyFS(next, os.DirFS(c.dir)))
			s.build()
			return s, next
		}
		t.Run(name+" removed", func(t *testing.T) {
			s, next := begin(t)
			s.check(os.RemoveAll(c.dir))
			s.notices("the removal")
			s.build()
			s.check(os.CopyFS(c.dir, os.DirFS(next)))
			s.notices("the new directory")
			s.write(c.file, lib+"// during the build")
			s.notices("a change in the new directory")
		})
		t.Run(name+" renamed", func(t *testing.T) {
			s, next := begin(t)
			s.check(os.Rename(c.dir, next+"-old"))
			s.check(os.Rename(next, c.dir))
			s.notices("the other directory")
			s.write(c.file, lib+"// during the build")
			s.notices("a change in the other directory")
		})
	}
}

// A bundler may take longer for each step than the watcher waits.
func TestAssetsComeStepByStep(t *testing.T) {
	s := newWorkspace(t, map[string]string{"main.go": embedding("web/dist")})
	s.build()
	for _, dir := range []string{"web", "web/dist", "web/dist/js"} {
		s.check(os.Mkdir(dir, 0o755))
		s.notices(dir)
		s.build()
	}
	s.write("web/dist/js/app.js", "1")
	s.notices("the first file")
}

// A directory is watched only after the first build that needs it, which may have read older files.
func TestChangeDuringTheFirstBuild(t *testing.T) {
	s := newWorkspace(t, map[string]string{"main.go": embedding("dist"), "dist/app.js": "1"})
	f, err := (&Source{Package: "."}).files(t.Context())
	s.check(err)
	s.check(os.Chtimes("dist/app.js", time.Time{}, time.Now()))
	s.check(s.w.Follow(f))
	s.notices("the change")
}

func TestWhatPatternsMatch(t *testing.T) {
	f := newFiles()
	f.add(&listed{Dir: "/app", EmbedPatterns: []string{"*.html", "web/dist", "all:out", "t/*"}})
	w := new(Watcher)
	w.files.Store(f)
	for file, want := range map[string]bool{
		"/app/new.html": true, "/app/web/dist/a/b.js": true, "/app/out/_app/.a": true,
		"/app/t/_partial": true, "/app/web/dist/testdata/a": true,

		"/app/.#new.html": false, "/app/web/dist/.b.js.swp": false, "/app/web/dist/_a/b": false,
		"/app/web/src/a.js": false, "/app/web/distant": false, "/other/new.html": false,
	} {
		if got := w.counts(file); got != want {
			t.Errorf("%s: %v, want %v", file, got, want)
		}
	}
}
