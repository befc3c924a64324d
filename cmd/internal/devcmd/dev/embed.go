package dev

import (
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// pattern is a pattern of go:embed. Unlike the list of embedded files, it also covers those that
// are not there yet, or were just removed.
type pattern struct {
	dir   string   // of the package
	parts []string // each matches one name
	all   bool     // it has the prefix all:
}

func newPattern(dir, text string) pattern {
	text, all := strings.CutPrefix(text, "all:")
	return pattern{dir: dir, parts: strings.Split(text, "/"), all: all}
}

func (p pattern) equal(o pattern) bool {
	return p.dir == o.dir && p.all == o.all && slices.Equal(p.parts, o.parts)
}

// match reports whether the pattern embeds a file or directory, or else whether it may embed
// something below it.
func (p pattern) match(file string) (embeds, leads bool) {
	if !within(p.dir, file) {
		return false, false
	}
	rel := strings.TrimPrefix(file[len(p.dir):], string(filepath.Separator))
	if rel == "" {
		return false, true
	}
	names := strings.Split(rel, string(filepath.Separator))
	for i, name := range names[:min(len(names), len(p.parts))] {
		// A wildcard does match names with a dot. But editors and dev itself write such files.
		if ok, _ := path.Match(p.parts[i], name); !ok ||
			strings.HasPrefix(name, ".") && !strings.HasPrefix(p.parts[i], ".") {
			return false, false
		}
	}
	if len(names) < len(p.parts) {
		return false, true
	}
	return p.all || !slices.ContainsFunc(names[len(p.parts):], hidden), false
}

func hidden(name string) bool {
	return strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_")
}

// embeds is match for all patterns and trees.
func (f *Files) embeds(file string) (embeds, leads bool) {
	embeds = f.inTrees(file)
	for _, p := range f.patterns {
		e, l := p.match(file)
		embeds, leads = embeds || e, leads || l
	}
	return embeds, leads
}
