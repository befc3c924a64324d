package scaffold

import (
	"cmp"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

//go:embed all:templates
var templates embed.FS

// Kind selects a template.
type Kind string

// The kinds of projects.
const (
	Worker Kind = "worker"
	Go     Kind = "go"
)

// Write creates a project in dir, and returns the relative paths of its files. It never overwrites
// a file.
func Write(dir string, kind Kind, from Source) (files []string, err error) {
	if dir, err = filepath.Abs(dir); err != nil {
		return nil, err
	}
	if err := checkEmpty(dir); err != nil {
		return nil, err
	}
	fill := strings.NewReplacer("{{name}}", deriveName(dir), "{{require}}\n",
		from.formatDirective())
	root := "templates/" + string(kind)
	err = fs.WalkDir(templates, root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := templates.ReadFile(path)
		if err != nil {
			return err
		}
		name := strings.TrimSuffix(strings.TrimPrefix(path, root+"/"), ".tmpl")
		files = append(files, name)
		return createFile(filepath.Join(dir, name), fill.Replace(string(text)))
	})
	return files, err
}

// harmless matches what Finder adds, and what a clone of a new repository contains. No template may
// have such a name, or Write would fail halfway.
var harmless = regexp.MustCompile(`^(\.git|\.DS_Store|(README|LICEN[CS]E)(\.md|\.txt)?)$`)

// checkEmpty accepts a directory that is missing, or has only harmless entries.
func checkEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if !harmless.MatchString(e.Name()) {
			return fmt.Errorf("the directory is not empty (it contains %q)", e.Name())
		}
	}
	return err
}

// deriveName returns a name that is valid for a Worker, an npm package and a Go module.
func deriveName(dir string) string {
	const maxLength = 40
	words := regexp.MustCompile(`[a-z0-9]+`).FindAllString(strings.ToLower(filepath.Base(dir)), -1)
	name := strings.Join(words, "-")
	// Go reads v1 as a major version, and rejects the device names of Windows on every system.
	if regexp.MustCompile(`^(\d.*|v\d+|vendor|con|prn|aux|nul|com\d|lpt\d)$`).MatchString(name) {
		name = "app-" + name
	}
	return cmp.Or(strings.TrimRight(name[:min(len(name), maxLength)], "-"), "app")
}

func createFile(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}
