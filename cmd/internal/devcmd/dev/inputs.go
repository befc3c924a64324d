package dev

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Inputs returns the Files of a Workers project: single files, and trees in which all counts but
// the directory skip. They need not exist. All paths are absolute.
func Inputs(files, trees []string, skip string) *Files {
	f := newFiles()
	f.trees, f.skip = trees, skip
	for _, file := range files {
		f.single[file] = true
		if real, err := filepath.EvalSymlinks(file); err == nil {
			f.single[real] = true // an editor writes that one
		}
	}
	return f
}

// ofTools are the directories that tools write all the time, or that are too large to watch.
var ofTools = []string{".git", ".ringfence", ".wrangler", "node_modules"}

// inTrees reports whether a file or directory is in one of the trees of Inputs.
func (f *Files) inTrees(file string) bool {
	return slices.ContainsFunc(f.trees, func(tree string) bool {
		if !within(tree, file) || within(tree, f.skip) && tree != f.skip && within(f.skip, file) {
			return false
		}
		return !slices.ContainsFunc(strings.Split(file[len(tree):], string(os.PathSeparator)),
			func(name string) bool { return slices.Contains(ofTools, name) })
	})
}
