// Overlay writes the files for "go build -overlay" in which each mutant is a run-time switch.
// Package mutants describes the tables that it reads. Run it in the repository's top directory.
//
// Usage:
//
//	overlay DIR
//
// It writes DIR/overlay.json and the files that this names, and prints the name of each mutant.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// tablePath is where a package has its table.
const tablePath = "testdata/mutants.table"

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: overlay DIR")
	}

	o, err := build(os.DirFS("."))
	if err != nil {
		log.Fatal(err)
	}
	if err := o.write(os.Args[1]); err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.Join(o.names, "\n"))
}

// build returns the overlay for all tables of a repository.
func build(fsys fs.FS) (*overlay, error) {
	dirs, err := packagesWithTables(fsys)
	if err != nil {
		return nil, err
	}
	if len(dirs) == 0 {
		return nil, fmt.Errorf("cannot find any %s; run this in the top directory", tablePath)
	}

	o := &overlay{files: make(map[string]string)}
	var errs []error
	for _, dir := range dirs {
		text, err := fs.ReadFile(fsys, path.Join(dir, tablePath))
		if err != nil {
			return nil, err
		}
		table, err := parseTable(string(text))
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", path.Join(dir, tablePath), err))
			continue
		}
		errs = append(errs, o.addPackage(fsys, dir, table))
	}
	return o, errors.Join(errs...)
}

func packagesWithTables(fsys fs.FS) ([]string, error) {
	var dirs []string
	err := fs.WalkDir(fsys, ".", func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && p != "." && (d.Name()[0] == '.' || d.Name() == "node_modules") {
			return fs.SkipDir
		}
		if dir, ok := strings.CutSuffix(p, "/"+tablePath); ok {
			dirs = append(dirs, dir)
		}
		return nil
	})
	return dirs, err
}

// write stores the overlay in a directory. The names of its files do not end in ".go", so that no
// tool takes them for packages.
func (o *overlay) write(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}

	replace := make(map[string]string)
	for name, text := range o.files {
		replace[name] = filepath.Join(dir, strings.ReplaceAll(name, "/", "-")+".txt")
		if err := os.WriteFile(replace[name], []byte(text), 0o644); err != nil {
			return err
		}
	}

	text, err := json.MarshalIndent(map[string]any{"Replace": replace}, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "overlay.json"), text, 0o644)
}
