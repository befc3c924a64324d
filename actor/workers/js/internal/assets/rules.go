package assets

import (
	"cmp"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/program"
)

// maxMatched is Cloudflare's limit for a URL. Each pattern costs time in proportion to the length.
const maxMatched = 16 << 10

// Rules apply _redirects and _headers. A nil *Rules has no rules.
type Rules struct {
	program.AssetRules
	static  map[string]int // indexes of the redirects before the first pattern, by path
	dynamic []pattern      // of the remaining redirects
	headers []pattern
}

func compileRules(from *program.AssetRules) *Rules {
	rs := &Rules{AssetRules: *from, static: map[string]int{}}
	for i, r := range rs.Redirects {
		if rs.dynamic == nil && !variable.MatchString(r.From) {
			rs.static[r.From] = i
		} else {
			rs.dynamic = append(rs.dynamic, compilePattern(r.From))
		}
	}
	for _, h := range rs.Headers {
		rs.headers = append(rs.headers, compilePattern(h.Pattern))
	}
	return rs
}

// WorkerFirst is like the function of that name, but counts a redirect as a file.
func (rs *Rules) WorkerFirst(a *program.Assets, r Request) bool {
	if first := WorkerFirst(a, r); !first || rs == nil {
		return first
	}
	for _, pattern := range a.RunWorkerFirst {
		if matches(pattern, r.Path) {
			return true
		}
	}
	_, status := rs.findRedirect(r.Path)
	return status == 0
}

// Find is like the function of that name, but tries the redirects first.
func (rs *Rules) Find(a *program.Assets, origin string, r Request) Answer {
	if rs == nil {
		return Find(a, r)
	}
	if len(origin)+len(r.Path) > maxMatched { // a page must not be served without its headers
		return Answer{Status: http.StatusRequestURITooLong}
	}
	to, status := rs.findRedirect(r.Path)
	path, query, fragment := splitTarget(to)
	switch status {
	case 0:
		return Find(a, r)
	case http.StatusOK:
		r.Path = path
		return Find(a, r)
	}
	if rest, ok := strings.CutPrefix(path, origin+"/"); ok {
		path = "/" + strings.TrimLeft(rest, `/\`)
	}
	return Answer{Status: status, Location: path + cmp.Or(query, r.Query) + fragment}
}

var (
	namesHost = regexp.MustCompile(`^(https:)?//[^/\\?#]`)
	slashes   = regexp.MustCompile(`[/\\]+`)
)

// findRedirect returns the status 0 if no rule matches.
func (rs *Rules) findRedirect(path string) (to string, status int) {
	if i, ok := rs.static[path]; ok {
		return rs.Redirects[i].To, rs.Redirects[i].Status
	}
	for i, r := range rs.Redirects[len(rs.Redirects)-len(rs.dynamic):] {
		values, ok := rs.dynamic[i].match(path)
		if !ok {
			continue
		}
		to = fillIn(r.To, values)
		if namesHost.MatchString(r.To) {
			return to, r.Status
		}
		// A visitor chooses the values. With a leading //, the target would name another host.
		local, query, fragment := splitTarget(to)
		return slashes.ReplaceAllString(local, "/") + query + fragment, r.Status
	}
	return "", 0
}

func splitTarget(to string) (path, query, fragment string) {
	rest, _, _ := strings.Cut(to, "#")
	path, _, _ = strings.Cut(rest, "?")
	return path, rest[len(path):], to[len(rest):]
}

// SetHeaders changes the headers of the response to a request for path. The first rule for a header
// replaces its default, and later ones add to it.
func (rs *Rules) SetHeaders(h http.Header, origin, path string) {
	if rs == nil {
		return
	}
	_, host, _ := strings.Cut(origin, "://")
	absolute := "https://" + strings.ToLower((&url.URL{Host: host}).Hostname()) + path
	replaced := map[string]bool{}
	for i, rule := range rs.Headers {
		subject := path
		if !strings.HasPrefix(rule.Pattern, "/") {
			subject = absolute
		}
		values, ok := rs.headers[i].match(subject)
		if !ok {
			continue
		}
		for _, name := range rule.Unset {
			h.Del(name)
		}
		for name, value := range rule.Set {
			if !replaced[name] {
				h.Del(name)
			}
			h.Add(name, fillIn(value, values))
			replaced[name] = true
		}
	}
}

var variable = regexp.MustCompile(`\*|:[A-Za-z]\w*`)

type pattern struct {
	prefix string         // the text before the first variable
	rest   *regexp.Regexp // nil if a stored pattern is invalid
	names  []string       // of its groups, each with its colon
}

func compilePattern(text string) pattern {
	literals := variable.Split(text, -1)
	p := pattern{prefix: literals[0], names: variable.FindAllString(text, -1)}
	expression, inHost := "^", true
	for i, name := range p.names {
		inHost = inHost && !strings.Contains(strings.TrimPrefix(literals[i], "https://"), "/")
		group := `([^/]+)`
		if name == "*" {
			group, p.names[i] = `(.*)`, ":splat"
		} else if inHost {
			group = `([^/.]+)`
		}
		expression += group + regexp.QuoteMeta(literals[i+1])
	}
	p.rest, _ = regexp.Compile(expression + "$")
	return p
}

// match returns the names and values of the variables, in pairs. Longer names come first, or
// fillIn would take the start of :id2 for :id.
func (p *pattern) match(text string) (values []string, ok bool) {
	rest, ok := strings.CutPrefix(text, p.prefix)
	if !ok || p.rest == nil || len(rest) > maxMatched {
		return nil, false
	}
	groups := p.rest.FindStringSubmatch(rest)
	if groups == nil {
		return nil, false
	}
	for i, name := range p.names {
		at := 0
		for at < len(values) && len(values[at]) > len(name) {
			at += 2
		}
		values = slices.Insert(values, at, name, groups[i+1])
	}
	return values, true
}

func fillIn(text string, values []string) string {
	if len(values) == 0 || !strings.Contains(text, ":") {
		return text
	}
	return strings.NewReplacer(values...).Replace(text)
}
