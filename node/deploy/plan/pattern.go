package plan

import (
	"cmp"
	"fmt"
	"strings"
)

// OtherHosts among a Worker's hosts gives it the requests that no route matches.
const OtherHosts = "*"

const maxRoute = 1024 // bytes

// Route is a pattern of URLs, as Cloudflare has them: [SCHEME://][*]HOST[/PATH[*]].
type Route struct {
	scheme   string // empty: both
	host     string
	path     string // as unescape(isEscaped) returns it
	wildHost bool   // anything may precede host
	wildPath bool   // anything may follow path, also a query
}

var otherHosts = Route{path: "/", wildHost: true, wildPath: true}

// ParseRoute reads an entry of a Worker's hosts. One without a path matches every path, like a
// custom domain.
func ParseRoute(given string) (Route, error) {
	var r Route
	rest := strings.TrimSpace(given)
	if scheme, after, ok := strings.Cut(rest, "://"); ok && !strings.Contains(scheme, "/") {
		r.scheme, rest = cmp.Or(strings.ToLower(scheme), "none"), after
	}
	host, path, hasPath := strings.Cut(rest, "/")
	if !hasPath {
		path = "*"
	}
	r.host, r.wildHost = strings.CutPrefix(strings.ToLower(host), "*")
	if len(r.host) > 1 {
		r.host = strings.TrimSuffix(r.host, ".")
	}
	path, r.wildPath = strings.CutSuffix("/"+path, "*")
	r.path = unescape(path, isEscaped)
	var why string
	switch {
	case max(len(given), len(r.String())) > maxRoute:
		why = fmt.Sprintf("it has over %d bytes; shorten it", maxRoute)
	case r.scheme != "" && r.scheme != "http" && r.scheme != "https":
		why = "its scheme is not http or https; leave that out"
	case strings.ContainsAny(rest, "?#"):
		why = "it has a query or a fragment; end the path with * to match any query"
	case strings.Contains(r.host+r.path, "*"):
		why = "it has a * in the middle; put one only before the host or after the path"
	case !r.hasValidHost():
		why = "it has no valid host; give a name such as chat.example.com, in ASCII, without a port"
	case strings.Contains(r.path, "%"), r.path != loosen(path), hasDots(r.path + r.showWildPath()):
		why = `its path has //, \, a segment of dots or a needless escape; write it plainly`
	default:
		return r, nil
	}
	return Route{}, fmt.Errorf("%.100q is not a route: %s", given, why)
}

func (r Route) hasValidHost() bool {
	if r.wildHost {
		return r.host == "" || !strings.Contains(r.host, "[") && isHost(r.getDomain())
	}
	return isHost(r.host)
}

// getDomain returns the host without its wildcard. *.a.test, *a.test and a.test have the same.
func (r Route) getDomain() string { return strings.TrimPrefix(r.host, ".") }

// String returns the route as tables have it. Equal routes have equal texts.
func (r Route) String() string {
	var b strings.Builder
	if r.scheme != "" {
		b.WriteString(r.scheme + "://")
	}
	if r.wildHost {
		b.WriteByte('*')
	}
	b.WriteString(r.host)
	if r == otherHosts || r.hasAllPaths() && b.Len() == len(r.host) {
		return b.String() // a plain host, which all versions can read
	}
	for _, c := range []byte(r.path) {
		if isEscaped(c) {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String() + r.showWildPath()
}

func (r Route) showWildPath() string {
	if r.wildPath {
		return "*"
	}
	return ""
}

// IsPattern reports whether an entry of a table's hosts is more than a host's name.
func IsPattern(host string) bool { return strings.ContainsAny(host, "*/") }

func (r Route) hasAllPaths() bool { return r.wildPath && r.path == "/" }

func (r Route) matchesHost(host string) bool {
	return host == r.host || r.wildHost && strings.HasSuffix(host, r.host)
}

func (r Route) matchesPath(path string, hasQuery bool) bool {
	return path == r.path && !hasQuery || r.wildPath && strings.HasPrefix(path, r.path)
}

func (r Route) sharesScheme(o Route) bool {
	return r.scheme == "" || o.scheme == "" || r.scheme == o.scheme
}

// Overlaps reports whether some URL matches both routes.
func (r Route) Overlaps(o Route) bool {
	return r.sharesScheme(o) && (r.matchesHost(o.host) || o.matchesHost(r.host)) &&
		(r.matchesPath(o.path, false) || o.matchesPath(r.path, false))
}

// collides reports whether the routes overlap, and neither is more specific. A scheme does not
// count: https://a.test/* would otherwise take all visitors from the Worker that has a.test.
func (r Route) collides(o Route) bool {
	shares := r.sharesScheme(o)
	r.scheme = o.scheme
	return shares && r == o
}

// compare puts the more specific of two routes with the same domain first.
func (r Route) compare(o Route) int {
	rank := func(wild bool) int {
		if wild {
			return 1
		}
		return 0
	}
	return cmp.Or(len(o.path)-len(r.path), rank(r.wildPath)-rank(o.wildPath),
		rank(r.wildHost)-rank(o.wildHost), len(o.host)-len(r.host))
}
