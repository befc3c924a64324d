package plan

import (
	"slices"
	"strings"
)

// Router finds the Worker for a request. It never changes.
type Router struct {
	byDomain map[string][]*claim // the most specific is first
	lengths  []int               // of the domains that have a wildcard, ascending
	others   *claim              // nil without a default Worker
	owners   map[string][]string // see Names.hostOwners
	former   *Router             // of Names.formerPatterns; nil without any
}

// claim is a route of a Worker.
type claim struct {
	Route
	worker string
}

// listClaims returns the routes of w, including that for all other hosts.
func (w *Worker) listClaims() []*claim {
	if !w.HasAddress() {
		return nil
	}
	return parseClaims(w.Name, w.Hosts)
}

// parseClaims returns the routes of a Worker that has an address.
func parseClaims(worker string, hosts []string) (all []*claim) {
	if len(hosts) == 0 {
		return []*claim{{otherHosts, worker}}
	}
	for _, h := range hosts {
		if r, err := ParseRoute(h); err == nil { // a table has no others
			all = append(all, &claim{r, worker})
		}
	}
	return all
}

// NewRouter returns the Router of a table.
func NewRouter(t *Table) *Router {
	var claims, former []*claim
	for _, name := range keys(t.Workers) {
		claims = append(claims, t.Workers[name].listClaims()...)
	}
	for _, route := range t.Names.formerPatterns() {
		former = append(former, &claim{Route: route})
	}

	r := newRouter(claims)
	r.owners = t.Names.hostOwners()
	if former != nil {
		r.former = newRouter(former)
	}
	return r
}

func newRouter(claims []*claim) *Router {
	r := &Router{byDomain: map[string][]*claim{}}
	for _, c := range claims {
		if c.Route == otherHosts {
			r.others = c
			continue
		}
		domain := c.getDomain()
		r.byDomain[domain] = append(r.byDomain[domain], c)
		if c.wildHost {
			r.lengths = append(r.lengths, len(domain))
		}
	}

	for _, all := range r.byDomain {
		slices.SortStableFunc(all, func(a, b *claim) int { return a.compare(b.Route) })
	}
	slices.Sort(r.lengths)
	r.lengths = slices.Compact(r.lengths)
	return r
}

// Request is what a Router needs to know of one.
type Request struct {
	Scheme string // http or https
	Host   string // as in the header
	Target string // the path and the query, as they were sent
	// NoDefault keeps the request from the Worker that gets all other hosts.
	NoDefault bool
}

// Find returns the name of the Worker with the most specific route, or "". The longest domain
// comes first, and then the longest path.
//
// No Worker gets a path that its readers could assign to different routes. A Worker sees the path
// as it was sent: its URL parser resolves dots, its framework may not, and its assets decode
// escapes. So /x/../admin or /%61dmin would otherwise get past the Worker that guards /admin*.
func (r *Router) Find(q Request) string {
	if strings.ContainsAny(q.Host, `/\?#@`) {
		return "" // the Worker would read a part of it as the path
	}
	q.Host = Host(q.Host)
	if r.former != nil && r.former.hasRoute(q) && !r.hasRoute(q) {
		return ""
	}

	first := r.search(q, func(*claim) bool { return true })
	if first == nil || first.hasAllPaths() {
		return first.getWorker()
	}
	target, _, _ := strings.Cut(q.Target, "#")
	path, _, hasQuery := strings.Cut(target, "?")
	match := func(path string) *claim {
		return r.search(q, func(c *claim) bool { return c.matchesPath(path, hasQuery) })
	}
	strict, loose := unescape(path, isEscaped), loosen(path)
	if c := match(strict); !hasDots(loose) && (strict == loose || c == match(loose)) {
		return c.getWorker()
	}
	rival := r.search(q, func(c *claim) bool { return c.worker != first.worker || c.hasAllPaths() })
	if rival.getWorker() == first.worker {
		return first.worker // it has every path of the host
	}
	return ""
}

// hasRoute reports whether a route other than OtherHosts matches a request.
func (r *Router) hasRoute(q Request) bool {
	target, _, _ := strings.Cut(q.Target, "#")
	path, _, hasQuery := strings.Cut(target, "?")
	path = unescape(path, isEscaped)

	q.NoDefault = true
	return r.search(q, func(c *claim) bool { return c.matchesPath(path, hasQuery) }) != nil
}

// search returns the most specific route for the request's scheme and host that is wanted, or nil.
func (r *Router) search(q Request, wanted func(*claim) bool) *claim {
	owners := r.owners[q.Host]
	takes := func(c *claim) bool { // see infixFormerHost
		return wanted(c) && (owners == nil || c.host == q.Host || slices.Contains(owners, c.worker))
	}

	for domain := q.Host; ; {
		for _, c := range r.byDomain[domain] {
			if takes(c) && c.matchesHost(q.Host) && (c.scheme == "" || c.scheme == q.Scheme) {
				return c
			}
		}
		shorter, _ := slices.BinarySearch(r.lengths, len(domain))
		if shorter == 0 {
			break
		}
		domain = domain[len(domain)-r.lengths[shorter-1]:]
	}
	if r.others != nil && !q.NoDefault && takes(r.others) {
		return r.others
	}
	return nil
}

// getWorker returns "" if c is nil.
func (c *claim) getWorker() string {
	if c == nil {
		return ""
	}
	return c.worker
}
