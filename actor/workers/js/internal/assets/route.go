package assets

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/program"
)

// Request is what the rules need of a request.
type Request struct {
	Method      string
	Path, Query string // percent-encoded; Query begins with "?" or is empty
	Navigates   bool   // it has Sec-Fetch-Mode: navigate
}

// Answer says how to respond.
type Answer struct {
	Status   int
	File     string // the path of the file that is the body; empty: no body
	Location string
}

// WorkerFirst reports whether a request from outside goes to the Worker's code, and not to Find.
func WorkerFirst(a *program.Assets, r Request) bool {
	first := false
	for _, pattern := range a.RunWorkerFirst {
		if excluded, ok := strings.CutPrefix(pattern, "!"); ok && matches(excluded, r.Path) {
			return false
		}
		first = first || matches(pattern, r.Path)
	}
	if a.HTMLHandling == program.PagesHandling {
		return first
	}

	// Without patterns only a browser's navigation gets the page for paths that are not found.
	// Otherwise a single-page application would hide the Worker's API.
	fallsBack := r.Navigates || len(a.RunWorkerFirst) > 0
	return first || locate(a, decode(r.Path), fallsBack) == place{}
}

// matches reports whether a pattern, in which * stands for any text, matches the whole path.
func matches(pattern, path string) bool {
	head, pattern, wild := strings.Cut(pattern, "*")
	path, ok := strings.CutPrefix(path, head)
	if !ok || !wild {
		return ok && path == ""
	}
	for {
		part, rest, more := strings.Cut(pattern, "*")
		if !more {
			return strings.HasSuffix(path, part)
		}
		if _, path, ok = strings.Cut(path, part); !ok {
			return false
		}
		pattern = rest
	}
}

// Find answers a request from the files alone.
func Find(a *program.Assets, r Request) Answer {
	path := decode(r.Path)
	p := locate(a, path, true)
	switch {
	case p == place{}:
		return Answer{Status: http.StatusNotFound}
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		return Answer{Status: http.StatusMethodNotAllowed}
	case p.redirect != "" && a.HTMLHandling == program.PagesHandling:
		return Answer{Status: http.StatusPermanentRedirect, Location: encode(p.redirect) + r.Query}
	case p.redirect != "":
		return Answer{Status: http.StatusTemporaryRedirect, Location: encode(p.redirect) + r.Query}
	case encode(path) != r.Path && a.HTMLHandling != program.PagesHandling: // a file has one URL
		return Answer{Status: http.StatusTemporaryRedirect, Location: encode(path) + r.Query}
	case p.missing:
		return Answer{Status: http.StatusNotFound, File: p.file}
	}
	return Answer{Status: http.StatusOK, File: p.file}
}

// place is where a path leads: to a file, to another path, or nowhere.
type place struct {
	file, redirect string
	missing        bool // file is the page for paths that are not found
}

func locate(a *program.Assets, path string, fallsBack bool) place {
	if !strings.HasPrefix(path, "/") || strings.Contains(path, "/../") ||
		strings.HasSuffix(path, "/..") {
		return place{}
	}
	for _, p := range candidates(a.HTMLHandling, path) {
		if has(a, p.file) && (p.redirect == "" || leadsTo(a, p.redirect, p.file)) {
			return p
		}
	}
	switch {
	case !fallsBack:
	case a.NotFoundHandling == "single-page-application" && has(a, "/index.html"):
		return place{file: "/index.html"}
	case a.NotFoundHandling == "404-page":
		// No file has so long a path, and each look-up costs its length.
		for path = path[:min(len(path), longestPath)]; path != ""; {
			path = path[:strings.LastIndexByte(path, '/')]
			if has(a, path+"/404.html") {
				return place{file: path + "/404.html", missing: true}
			}
		}
	}
	return place{}
}

const longestPath = 4096

func has(a *program.Assets, file string) bool { return a.Files[file] != "" }

// leadsTo reports whether a request for path gets file. A redirect must not lead to another file.
func leadsTo(a *program.Assets, path, file string) bool {
	for _, p := range candidates(a.HTMLHandling, path) {
		if p.redirect == "" && has(a, p.file) {
			return p.file == file
		}
	}
	return false
}

// candidates lists where a path may lead, the best first. A page has the file NAME.html or
// NAME/index.html, and html_handling says whether its URL is NAME or NAME/.
func candidates(handling, path string) []place {
	exact := place{file: path}
	if handling == "none" {
		return []place{exact}
	}
	name, ending := path, ""
	for _, e := range []string{"/index", "/index.html", "/", ".html"} {
		if n, ok := strings.CutSuffix(path, e); ok {
			name, ending = n, e
			break
		}
	}
	page := func(file, url string) place {
		if url == "" {
			url = "/"
		}
		if url == path {
			return place{file: file}
		}
		return place{file: file, redirect: url}
	}
	flat, index := page(name+".html", name), page(name+"/index.html", name+"/")
	switch handling {
	case "force-trailing-slash":
		flat = page(flat.file, name+"/")
	case "drop-trailing-slash":
		index = page(index.file, name)
	}
	// The last of each list is a file whose own name ends like a page's URL.
	twice := page(path+".html", path)
	if handling == "force-trailing-slash" {
		twice = page(path+".html", path+"/")
	}
	switch {
	case ending == "":
		return []place{exact, flat, index}
	case ending == "/" && handling == "drop-trailing-slash":
		return []place{flat, index}
	case ending == "/":
		return []place{index, flat}
	case ending == "/index":
		return []place{exact, index, flat, twice}
	case ending == "/index.html":
		return []place{index, exact, flat, twice}
	}
	return []place{flat, exact, index, twice}
}

// decode undoes the percent-encoding of each segment in which it is valid, and joins runs of
// slashes. So no redirect begins with //, which would name another host.
func decode(path string) string {
	segments := strings.Split(path, "/")
	for i, s := range segments {
		if plain, err := url.PathUnescape(s); err == nil {
			segments[i] = plain
		}
	}
	for path = strings.Join(segments, "/"); strings.Contains(path, "//"); {
		path = strings.ReplaceAll(path, "//", "/")
	}
	return path
}

// encode applies JavaScript's encodeURIComponent to each segment.
func encode(path string) string { return unreserved.Replace(url.QueryEscape(path)) }

var unreserved = strings.NewReplacer("+", "%20", "%2F", "/", "%21", "!", "%27", "'", "%28", "(",
	"%29", ")", "%2A", "*")
