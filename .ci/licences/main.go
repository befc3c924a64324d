// Command licences DIR lists the licence of every module whose code is in the programs of the
// module in DIR. It fails if a licence is missing or is not one of those that allow use in any
// program, and if DIR/.ci/licences/list.txt says something else. With -write it writes that list.
package main

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/licensecheck"
)

// allowed are the licences that ask for no more than their text and the authors' names, or, as
// MPL-2.0, for changes of the module's own files.
var allowed = []string{"Apache-2.0", "BSD-2-Clause", "BSD-3-Clause", "ISC", "MIT", "MIT-0",
	"MPL-2.0",
	"MPL-2.0-no-copyleft-exception", "Zlib", "CC0-1.0", "Unlicense", "0BSD"}

func main() {
	write := flag.Bool("write", false, "write the list")
	flag.Parse()
	if err := run(cmp.Or(flag.Arg(0), "."), *write); err != nil {
		fmt.Fprintln(os.Stderr, "licences:", err)
		os.Exit(1)
	}
}

// listModules returns the path and directory of each module that is linked for a system.
func listModules(dir, system string) ([]string, error) {
	list := exec.Command("go", "list", "-deps", "-f",
		"{{with .Module}}{{if not .Main}}{{.Path}}\t{{.Dir}}{{end}}{{end}}", "./...")
	list.Dir, list.Stderr = dir, os.Stderr
	// With cgo more modules are linked.
	list.Env = append(os.Environ(), "CGO_ENABLED=1", "GOOS="+system)
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }), nil
}

func run(dir string, write bool) error {
	var modules []string
	for _, system := range []string{"linux", "darwin", "windows"} {
		linked, err := listModules(dir, system)
		if err != nil {
			return err
		}
		modules = append(modules, linked...)
	}
	slices.Sort(modules)
	var lines strings.Builder
	for _, m := range slices.Compact(modules) {
		path, at, _ := strings.Cut(m, "\t")
		found, err := licencesIn(at)
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		fmt.Fprintf(&lines, "%s: %s\n", path, strings.Join(found, ", "))
	}
	file := filepath.Join(dir, ".ci", "licences", "list.txt")
	if write {
		return os.WriteFile(file, []byte(lines.String()), 0o644)
	}
	old, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	fmt.Print(lines.String())
	if string(old) != lines.String() {
		return fmt.Errorf("%s is not this list: go run -C .ci/licences . -write \"$PWD\"", file)
	}
	return nil
}

// licencesIn returns the licences of a module. Each file that is called like one must be known.
func licencesIn(dir string) (found []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		name := strings.ToUpper(e.Name())
		if e.IsDir() || !strings.HasPrefix(name, "LICEN") && !strings.HasPrefix(name, "COPYING") {
			continue
		}
		if name == "LICENSE-LOGO" { // of a picture, which is not linked
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return nil, err
		}
		cover := licensecheck.Scan(text)
		if cover.Percent < 50 {
			return nil, fmt.Errorf("%s is not a known licence", e.Name())
		}
		for _, m := range cover.Match {
			if !slices.Contains(allowed, m.ID) {
				return nil, fmt.Errorf("%s has the licence %s, which is not allowed", e.Name(),
					m.ID)
			}
			found = append(found, m.ID)
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("no licence")
	}
	slices.Sort(found)
	return slices.Compact(found), nil
}
