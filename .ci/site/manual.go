package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

const frontPage = "README.md"

// A manual is the pages of a repository, in the order of the navigation.
type manual struct {
	fsys       fs.FS
	repository string // its URL
	sections   []*section
	pages      map[string]*page // by file
}

// A section is a row of the README's table.
type section struct {
	title string
	pages []*page
}

type page struct {
	file  string // from the top directory
	title string
	text  string
	links []link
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
	tableRow   = regexp.MustCompile(`(?m)^\| *([^|]+?) *\|(.*\]\(.*)$`)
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
	if err := m.addTable(); err != nil {
		return nil, err
	}
	if err := m.addLinkedPages(); err != nil {
		return nil, err
	}
	return m, nil
}

// addTable adds the front page, and a section for each row of its table.
func (m *manual) addTable() error {
	readme, err := fs.ReadFile(m.fsys, frontPage)
	if err != nil {
		return err
	}
	_, table, _ := strings.Cut(string(readme), "\n## Documentation\n")
	table, _, _ = strings.Cut(table, "\n## ")
	rows := tableRow.FindAllStringSubmatch(table, -1)
	if len(rows) == 0 {
		return errors.New(`cannot make the navigation: README.md has no table "Documentation"`)
	}

	for _, row := range rows {
		m.sections = append(m.sections, &section{title: strings.ToUpper(row[1][:1]) + row[1][1:]})
	}
	if err := m.add(m.sections[0], frontPage); err != nil {
		return err
	}

	// A link to a part of a page does not decide where the page stands: another row may have the
	// whole page.
	for i, row := range rows {
		for _, l := range m.links(frontPage, row[2]) {
			if !l.isPage() || l.anchor != "" {
				continue
			}
			if err := m.add(m.sections[i], l.file); err != nil {
				return err
			}
		}
	}
	return nil
}

// addLinkedPages adds the pages that the table leaves out, each to the section that has the most
// affinity for it.
func (m *manual) addLinkedPages() error {
	for {
		file := m.firstMissingPage()
		if file == "" {
			return nil
		}

		best := m.sections[0]
		for _, s := range m.sections {
			if s.affinity(file) > best.affinity(file) {
				best = s
			}
		}
		if err := m.add(best, file); err != nil {
			return err
		}
	}
}

// firstMissingPage returns a page that the manual links to and does not have, or "".
func (m *manual) firstMissingPage() string {
	for _, s := range m.sections {
		for _, p := range s.pages {
			for _, l := range p.links {
				if l.isPage() && m.pages[l.file] == nil {
					return l.file
				}
			}
		}
	}
	return ""
}

// affinity counts a section's links to a page. One from the page's own folder counts ten times, or
// the pages of reference, which link to everything, would attract the others.
func (s *section) affinity(file string) int {
	n := 0
	for _, p := range s.pages {
		weight := 1
		if path.Dir(p.file) == path.Dir(file) {
			weight = 10
		}

		for _, l := range p.links {
			if l.file == file {
				n += weight
			}
		}
	}
	return n
}

// add appends a page to a section, unless the manual has it already.
func (m *manual) add(s *section, file string) error {
	if m.pages[file] != nil {
		return nil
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

	p := &page{file: file, title: title[1], text: text, links: m.links(file, text)}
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
