package main

import (
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/net/html"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// builtSite is what the step site has built before it runs the tests.
const builtSite = "../../" + htmlDir

func TestSiteHasNoBrokenLink(t *testing.T) {
	slowtest.Step(t, "site")
	for _, problem := range brokenLinks(t, os.DirFS(builtSite)) {
		t.Error(problem)
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	got := brokenLinks(t, fstest.MapFS{
		"index.html": {Data: []byte(`<h1 id="top"></h1>
			<a href="#top"></a> <a href="a/b.html#%C3%A9"></a> <a href="https://example.com"></a>
			<a href="a/b.html#top"></a> <img src="gone.png"> <a href="/index.html"></a>
			<link href="//example.com/font.css">`)},
		"a/b.html": {Data: []byte(`<p id="é"><a href="../index.html"></a>`)},
		"llms.txt": {Data: []byte(`- [Gone](gone.md)`)},
	})

	want := []string{
		"index.html: //example.com/font.css is loaded from another host",
		"index.html: /index.html works only at the root of a host",
		"index.html: a/b.html#top has no such anchor",
		"index.html: gone.png does not exist",
		"llms.txt: gone.md does not exist",
	}
	if !slices.Equal(got, want) {
		t.Errorf("found:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// A document is a file of the site.
type document struct {
	anchors    []string
	references []reference
}

type reference struct {
	target string
	loaded bool // the browser fetches it without a click
}

// brokenLinks returns a sorted line for each reference that leads nowhere, or makes the browser
// load from another host. It does not follow links to other hosts.
func brokenLinks(t *testing.T, site fs.FS) []string {
	documents := make(map[string]*document)
	err := fs.WalkDir(site, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		documents[name], err = readDocument(site, name)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	var problems []string
	for name, d := range documents {
		for _, r := range d.references {
			if problem := r.problem(name, documents); problem != "" {
				problems = append(problems, fmt.Sprintf("%s: %s %s", name, r.target, problem))
			}
		}
	}
	slices.Sort(problems)
	return problems
}

func readDocument(site fs.FS, name string) (*document, error) {
	data, err := fs.ReadFile(site, name)
	if err != nil {
		return nil, err
	}

	d := new(document)
	if name == "llms.txt" {
		for _, match := range linkTarget.FindAllSubmatch(data, -1) {
			d.references = append(d.references, reference{target: string(match[1])})
		}
	}
	if path.Ext(name) != ".html" {
		return d, nil
	}

	root, err := html.Parse(strings.NewReader(string(data)))
	if err != nil {
		return nil, err
	}
	for n := range root.Descendants() {
		for _, a := range n.Attr {
			switch a.Key {
			case "id":
				d.anchors = append(d.anchors, a.Val)
			case "href", "src":
				d.references = append(d.references, reference{a.Val, n.Data != "a"})
			}
		}
	}
	return d, nil
}

// problem returns what is wrong with a reference in the document from, or "".
func (r reference) problem(from string, documents map[string]*document) string {
	u, err := url.Parse(r.target)
	switch {
	case err != nil:
		return "is not a URL"
	case u.Host != "" && r.loaded:
		return "is loaded from another host"
	case u.Host != "" || u.Scheme != "":
		return ""
	case path.IsAbs(u.Path):
		return "works only at the root of a host"
	}

	target := documents[from]
	if u.Path != "" {
		target = documents[path.Join(path.Dir(from), u.Path)]
	}
	switch {
	case target == nil:
		return "does not exist"
	case u.Fragment != "" && !slices.Contains(target.anchors, u.Fragment):
		return "has no such anchor"
	}
	return ""
}
