package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	frontPage      = "README.md"
	navigationFile = configDir + "/navigation.txt"
)

// A manual is the pages of a repository, in the order of the navigation.
type manual struct {
	fsys       fs.FS
	repository string // its URL
	sections   []*section
	pages      map[string]*page // by file
}

// A section is a heading of the navigation, with its pages.
type section struct {
	title string
	pages []*page
}

// isAppendix reports whether the search and the full text leave the section out. Its long pages
// mention most subjects, and would hide the guides to them.
func (s *section) isAppendix() bool { return strings.HasPrefix(s.title, "Appendix") }

type page struct {
	section *section
	file    string // from the top directory
	title   string
	text    string
	links   []link
}

// A link leads to a file or folder of the repository.
type link struct {
	file   string // from the top directory
	anchor string // empty, or with its "#"
	isDir  bool
}

func (l link) isPage() bool { return !l.isDir && path.Ext(l.file) == ".md" }

var (
	moduleLine = regexp.MustCompile(`(?m)^module (\S+)`)
	titleLine  = regexp.MustCompile(`(?m)^# (.+)$`)
	linkTarget = regexp.MustCompile(`\]\(([^)\s]+)\)`)
)

func readManual(fsys fs.FS) (*manual, error) {
	goMod, err := fs.ReadFile(fsys, "go.mod")
	if err != nil {
		return nil, fmt.Errorf("cannot find the module: %w; run this in the top directory", err)
	}
	module := moduleLine.FindSubmatch(goMod)
	if module == nil {
		return nil, errors.New("cannot find the repository: go.mod names no module")
	}

	m := &manual{fsys: fsys, repository: "https://" + string(module[1]), pages: map[string]*page{}}
	if err := m.addNavigation(); err != nil {
		return nil, fmt.Errorf("%s: %w", navigationFile, err)
	}
	if err := m.checkComplete(); err != nil {
		return nil, err
	}
	return m, nil
}

// addNavigation adds the sections and pages of the navigation file.
func (m *manual) addNavigation() error {
	data, err := fs.ReadFile(m.fsys, navigationFile)
	if err != nil {
		return err
	}

	var current *section
	for line := range strings.Lines(string(data)) {
		line = strings.TrimSpace(line)
		switch {
		case line == "" || line[0] == '#':
		case path.Ext(line) != ".md":
			current = &section{title: line}
			m.sections = append(m.sections, current)
		case current == nil:
			return fmt.Errorf("cannot list %s: it is in no section", line)
		default:
			if err := m.add(current, line); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkComplete returns an error for each link to a page that the site would lack.
func (m *manual) checkComplete() error {
	if m.pages[frontPage] == nil {
		return fmt.Errorf("the manual has no front page; add %s to %s", frontPage, navigationFile)
	}

	var errs []error
	for _, file := range slices.Sorted(maps.Keys(m.pages)) {
		for _, l := range m.pages[file].links {
			if l.isPage() && m.pages[l.file] == nil {
				errs = append(errs, fmt.Errorf("%s links to %s; add that page to %s",
					file, l.file, navigationFile))
			}
		}
	}
	return errors.Join(errs...)
}

// add appends a page to a section.
func (m *manual) add(s *section, file string) error {
	if m.pages[file] != nil {
		return fmt.Errorf("cannot list %s twice", file)
	}

	data, err := fs.ReadFile(m.fsys, file)
	if err != nil {
		return err
	}
	text := string(data)
	title := titleLine.FindStringSubmatch(text)
	if title == nil {
		return fmt.Errorf(`cannot list %s: it has no title; begin it with "# "`, file)
	}

	p := &page{section: s, file: file, title: title[1], text: text, links: m.links(file, text)}
	m.pages[file] = p
	s.pages = append(s.pages, p)
	return nil
}

// links returns the links into the repository in a text of the page from.
func (m *manual) links(from, text string) []link {
	var all []link
	for _, match := range linkTarget.FindAllStringSubmatch(text, -1) {
		if l, ok := m.resolve(from, match[1]); ok {
			all = append(all, l)
		}
	}
	return all
}

// resolve reports whether a target on the page from is another file or folder of the repository.
// Only one that exists counts, which tells a link from code such as Get[int](ctx) without a parser.
// A broken link thus stays as it is, and the test of the built site finds it.
func (m *manual) resolve(from, target string) (link, bool) {
	name, _, _ := strings.Cut(target, "#")
	l := link{file: path.Join(path.Dir(from), name), anchor: target[len(name):]}
	info, err := fs.Stat(m.fsys, l.file)
	if name == "" || err != nil {
		return link{}, false
	}

	// GitHub shows a folder with its README.
	readme := path.Join(l.file, "README.md")
	if _, err := fs.Stat(m.fsys, readme); err == nil {
		l.file = readme
	} else {
		l.isDir = info.IsDir()
	}
	return l, true
}
