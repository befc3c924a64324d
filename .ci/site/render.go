package main

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// sitePath returns where a file of the repository stands in the site. A README is the index of its
// folder. Hosts of static sites leave out folders such as .github, so the dot goes.
func sitePath(file string) string {
	if path.Base(file) == "README.md" {
		file = path.Join(path.Dir(file), "index.md")
	}
	return strings.TrimPrefix(file, ".")
}

// relativePath returns the path that leads from one file to another.
func relativePath(from, to string) string {
	up := ""
	for dir := path.Dir(from); dir != "."; dir = path.Dir(dir) {
		if rest, ok := strings.CutPrefix(to, dir+"/"); ok {
			return up + rest
		}
		up += "../"
	}
	return up + to
}

func (l link) isImage() bool {
	return slices.Contains([]string{".gif", ".jpeg", ".jpg", ".png", ".svg", ".webp"},
		path.Ext(l.file))
}

// url returns the address of a link's target in the repository.
func (m *manual) url(l link) string {
	if l.isDir {
		return m.repository + "/tree/HEAD/" + l.file
	}
	return m.repository + "/blob/HEAD/" + l.file + l.anchor
}

// rewriteLinks returns the text of a page, with a new target for each link into the repository.
func (m *manual) rewriteLinks(p *page, target func(link) string) string {
	return linkTarget.ReplaceAllStringFunc(p.text, func(match string) string {
		l, ok := m.resolve(p.file, match[len("]("):len(match)-len(")")])
		if !ok {
			return match
		}
		return "](" + target(l) + ")"
	})
}

// siteFiles returns the pages and their images, by their paths in the site.
func (m *manual) siteFiles() (map[string][]byte, error) {
	files := make(map[string][]byte)
	for _, p := range m.pages {
		files[sitePath(p.file)] = []byte(m.rewriteLinks(p, func(l link) string {
			if !l.isPage() && !l.isImage() {
				return m.url(l)
			}
			return relativePath(sitePath(p.file), sitePath(l.file)) + l.anchor
		}))

		for _, l := range p.links {
			if !l.isImage() {
				continue
			}
			image, err := fs.ReadFile(m.fsys, l.file)
			if err != nil {
				return nil, err
			}
			files[sitePath(l.file)] = image
		}
	}
	return files, nil
}

// contents lists the pages of each section, under a heading that begins with marker.
func (m *manual) contents(marker string) string {
	var b strings.Builder
	for _, s := range m.sections {
		fmt.Fprintf(&b, "\n%s %s\n\n", marker, s.title)
		for _, p := range s.pages {
			fmt.Fprintf(&b, "- [%s](%s)\n", p.title, sitePath(p.file))
		}
	}
	return b.String()
}

// summary returns the navigation, as mdBook reads it from SUMMARY.md.
func (m *manual) summary() string { return "# Summary\n" + m.contents("#") }

// searchConfig returns the table for book.toml that keeps the appendix out of the search.
func (m *manual) searchConfig() string {
	var b strings.Builder
	b.WriteString("\n[output.html.search.chapter]\n")
	for _, s := range m.sections {
		if !s.isAppendix() {
			continue
		}
		for _, p := range s.pages {
			fmt.Fprintf(&b, "%q = { enable = false }\n", sitePath(p.file))
		}
	}
	return b.String()
}

// index returns llms.txt, in the form of llmstxt.org.
func (m *manual) index() string {
	return m.heading() +
		"\n[llms-full.txt](llms-full.txt) has these pages in one file, without the appendix.\n" +
		m.contents("##")
}

// heading returns the title of the front page, and its first paragraph as a quotation.
func (m *manual) heading() string {
	front := m.pages[frontPage]
	_, rest, _ := strings.Cut(m.plainText(front), "# "+front.title+"\n")
	paragraph, _, _ := strings.Cut(strings.TrimSpace(rest), "\n\n")
	return fmt.Sprintf("# %s\n\n> %s\n", front.title, strings.ReplaceAll(paragraph, "\n", " "))
}

// fullText returns llms-full.txt.
func (m *manual) fullText() string {
	var b strings.Builder
	b.WriteString(m.heading())
	b.WriteString("\nThis is the manual without its appendix. " +
		"A link to X.md means the line \"Page: X.md\".\n")

	for _, s := range m.sections {
		if s.isAppendix() {
			continue
		}
		for _, p := range s.pages {
			fmt.Fprintf(&b, "\n---\n\nPage: %s\n\n%s", p.file, m.plainText(p))
		}
	}
	return b.String()
}

// testMarker matches a line by which tests find a part of a page.
var testMarker = regexp.MustCompile(`(?m)^<!-- .* -->$`)

// plainText returns a page for the full text. There it has no folder, so its links name pages from
// the top directory. Links to the appendix lead to the repository.
func (m *manual) plainText(p *page) string {
	text := m.rewriteLinks(p, func(l link) string {
		if !l.isPage() || m.pages[l.file].section.isAppendix() {
			return m.url(l)
		}
		return l.file + l.anchor
	})
	return testMarker.ReplaceAllString(text, "")
}
