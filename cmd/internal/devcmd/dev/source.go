package dev

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/build"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// ErrNoGo says that there is nothing to build a program with.
var ErrNoGo = errors.New("cannot build the program in this directory: the go command is not " +
	"installed; install Go from https://go.dev/dl, or start in a directory without Go files to " +
	"run the built-in classes")

// Source is a main package and the program that is built from it.
type Source struct {
	Package string // as the command go takes it, such as "."
	Program string // the program's file
}

// HasProgram reports whether a directory has a main package. A package that cannot be read counts:
// building it says what is wrong.
func HasProgram(dir string) bool {
	p, err := build.ImportDir(dir, 0)
	if _, empty := errors.AsType[*build.NoGoError](err); empty {
		return false
	}
	return err != nil || p.Name == "main"
}

// Build builds the program. If that fails, the old one stays, and the error has what the compiler
// says. The file is a new one only if the program is: see os.SameFile. Build also returns what the
// program is built from, or nil if that is not known.
func (s *Source) Build(ctx context.Context) (*Files, error) {
	found := make(chan *Files, 1)
	go func() {
		f, _ := s.files(ctx) // what is wrong with them, the compiler says
		found <- f
	}()
	out, err := run(ctx, "build", "-o", s.Program, s.Package)
	if text := bytes.TrimSpace(out); err != nil && len(text) > 0 {
		err = errors.New(string(text))
	}
	return <-found, err
}

// Files are what a program is built from, as far as people change it.
type Files struct {
	packages map[string]bool // directories whose Go files count
	assets   map[string]bool // directories in which all files count
	single   map[string]bool // files that count wherever they are
	missing  []string        // those of packages that are imported but not written yet
	patterns []pattern       // of go:embed
	imports  map[string]bool // the paths of all packages of the program
	trees    []string        // directories in and below which all files count: see Inputs
	skip     string
	partial  bool      // some imports were not found, so their files are not known
	listed   time.Time // when the list was begun; zero if no build belongs to it
}

func newFiles() *Files {
	return &Files{packages: map[string]bool{}, assets: map[string]bool{}, single: map[string]bool{},
		imports: map[string]bool{}}
}

// Imports reports whether the program links a package.
func (f *Files) Imports(path string) bool { return f.imports[path] }

// files returns what the program is built from, without the standard library and modules that were
// downloaded. Packages with errors count too.
func (s *Source) files(ctx context.Context) (*Files, error) {
	f := newFiles()
	f.listed = time.Now()
	out, err := run(ctx, "list", "-e", "-deps",
		"-json=Dir,ImportPath,Standard,Module,EmbedFiles,EmbedPatterns", s.Package)
	if err != nil {
		return nil, err
	}
	var missing []string         // import paths
	roots := map[string]string{} // directories of local modules, by module path
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p listed
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			f.addMissing(missing, roots)
			f.partial = len(missing) > 0
			return f, nil
		} else if err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		f.imports[p.ImportPath] = true
		if p.Dir == "" {
			missing = append(missing, p.ImportPath)
		} else if !p.Standard && p.Module.local() {
			f.add(&p)
			if p.Module != nil && p.Module.Dir != "" {
				roots[p.Module.Path] = p.Module.Dir
			}
		}
	}
}

// listed is a package as `go list` prints it.
type listed struct {
	Dir           string
	ImportPath    string
	Standard      bool
	Module        *module
	EmbedFiles    []string
	EmbedPatterns []string
}

type module struct {
	Path    string
	Dir     string
	GoMod   string
	Main    bool
	Version string
	Replace *module
}

// local reports whether people may change the module's files. Without a module, they belong to a
// package that `go build` was given as files.
func (m *module) local() bool {
	return m == nil || m.Main || m.Replace != nil && m.Replace.Version == ""
}

func (f *Files) add(p *listed) {
	f.packages[p.Dir] = true
	for _, text := range p.EmbedPatterns {
		f.patterns = append(f.patterns, newPattern(p.Dir, text))
	}
	for _, name := range p.EmbedFiles {
		file := filepath.Join(p.Dir, name)
		if dir := filepath.Dir(file); dir == p.Dir {
			f.single[file] = true
		} else {
			f.assets[dir] = true
		}
	}
	if p.Module != nil && p.Module.GoMod != "" {
		root := filepath.Dir(p.Module.GoMod)
		f.single[filepath.Join(root, "go.mod")], f.single[filepath.Join(root, "go.sum")] = true,
			true
	}
}

// keep adds the files of an earlier build.
func (f *Files) keep(old *Files) {
	maps.Copy(f.packages, old.packages)
	maps.Copy(f.assets, old.assets)
	maps.Copy(f.single, old.single)
	for _, p := range old.patterns {
		if !slices.ContainsFunc(f.patterns, p.equal) {
			f.patterns = append(f.patterns, p)
		}
	}
}

// addMissing adds the directories in which local modules would have these packages.
func (f *Files) addMissing(imports []string, roots map[string]string) {
	for _, path := range imports {
		for module, root := range roots {
			if rel, ok := strings.CutPrefix(path+"/", module+"/"); ok {
				dir := filepath.Join(root, rel)
				f.packages[dir], f.missing = true, append(f.missing, dir)
			}
		}
	}
}

// quickFlags save a quarter of the time: they leave out what only debuggers and releases need. The
// user's own flags come after them, and so win.
const quickFlags = "GOFLAGS=-ldflags=-s -buildvcs=false "

// quickGC makes compiler and linker collect garbage less often. The user's own GOGC wins. With
// "off", a first build on many cores could run out of memory.
const quickGC = "GOGC=400"

// run runs the command go, and returns what it prints: on success only standard output.
func run(ctx context.Context, args ...string) ([]byte, error) {
	c := exec.CommandContext(ctx, "go", args...)
	if args[0] != "env" {
		own, err := run(ctx, "env", "GOFLAGS")
		if err != nil {
			return own, err
		}
		c.Env = append([]string{quickGC}, os.Environ()...)
		c.Env = append(c.Env, quickFlags+string(bytes.TrimSpace(own)))
	}
	var stdout, stderr bytes.Buffer
	c.Stdout, c.Stderr = &stdout, &stderr
	err := c.Run()
	if errors.Is(err, exec.ErrNotFound) {
		return nil, ErrNoGo
	}
	if err != nil {
		return append(stdout.Bytes(), stderr.Bytes()...), fmt.Errorf("go %s: %w", args[0], err)
	}
	return stdout.Bytes(), nil
}
