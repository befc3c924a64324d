package main

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

// load returns the packages by their path in the module. It includes internal ones, because an
// alias or a signature can expose their types.
func load(dir string, files *token.FileSet, mode packages.LoadMode) (map[string]*types.Package,
	error) {
	loaded, err := packages.Load(&packages.Config{Dir: dir, Fset: files,
		Mode: packages.NeedName | packages.NeedTypes | mode}, "./...")
	if err != nil {
		return nil, err
	}

	out := map[string]*types.Package{}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("%s: %s: %v", dir, p.PkgPath, p.Errors[0])
		}
		if p.Name != "main" {
			out[strings.TrimPrefix(p.PkgPath, module)] = p.Types
		}
	}
	return out, nil
}

// loadKept is like load, but keeps the types in a file, if one is named. A file that it cannot read
// is written again.
func loadKept(dir, file string) (map[string]*types.Package, error) {
	files := token.NewFileSet()
	if file == "" {
		return load(dir, files, 0)
	}
	if kept, err := readTypes(file); err == nil {
		return kept, nil
	}

	// With NeedDeps, the source is only type-checked, which is much faster than compiling it.
	loaded, err := load(dir, files, packages.NeedImports|packages.NeedDeps)
	if err != nil {
		return nil, err
	}
	if err := writeTypes(file, files, loaded); err != nil {
		return nil, err
	}
	return readTypes(file) // so that the first run compares what later ones do
}

func readTypes(file string) (map[string]*types.Package, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var exports map[string][]byte
	if err := json.Unmarshal(data, &exports); err != nil {
		return nil, err
	}

	files := token.NewFileSet()
	imports := map[string]*types.Package{}
	out := map[string]*types.Package{}
	for path, export := range exports {
		out[path], err = gcexportdata.Read(bytes.NewReader(export), files, imports, module+path)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

func writeTypes(file string, files *token.FileSet, all map[string]*types.Package) error {
	exports := map[string][]byte{}
	for path, p := range all {
		var export bytes.Buffer
		if err := gcexportdata.Write(&export, files, p); err != nil {
			return err
		}
		exports[path] = export.Bytes()
	}
	data, err := json.Marshal(exports)
	if err != nil {
		return err
	}

	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	partial := file + "." + rand.Text()
	if err := os.WriteFile(partial, data, 0o644); err != nil {
		return err
	}
	return os.Rename(partial, file)
}
