package plan

import (
	"cmp"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"
)

func parseRequest(url string) Request {
	rest, secure := strings.CutPrefix(url, "https://")
	host, target, _ := strings.Cut(rest, "/")
	return Request{Scheme: map[bool]string{false: "http", true: "https"}[secure], Host: host,
		Target: "/" + target}
}

// routerOf gives each route to a Worker that has the route as its name.
func routerOf(routes ...string) *Router {
	t := Table{Workers: map[string]*Worker{}}
	for _, r := range routes {
		t.Workers[r] = &Worker{Name: r, Hosts: []string{r}, Split: Split{Stable: "a"}}
	}
	return NewRouter(&t)
}

func TestRoutesHaveOneSpelling(t *testing.T) {
	for given, want := range map[string]string{
		" A.test. ": "a.test", "a.test/*": "a.test", "a.test/": "a.test/", "[::1]/*": "[::1]",
		"*": "*", "*/*": "*", "*/a": "*/a", "*.A.test": "*.a.test/*", "*-b.test/A*": "*-b.test/A*",
		"HTTPS://a.test": "https://a.test/*", "https://*": "https://*/*", "a.test/.*": "a.test/.*",
		"a.test/é b*": "a.test/%C3%A9%20b*", "a.test/%c3%a9": "a.test/%C3%A9",

		"": "no valid", "/a": "no valid", "a.test:80/*": "no valid", "*.": "no valid",
		"é.test": "no valid", "a..test": "no valid", "*[::1]": "no valid",
		"ftp://a.test": "its scheme", "://a.test": "its scheme",
		"a.test/?a=*": "a query", "a.test/#a": "a query",
		"a.test/*.jpg": "in the middle", "a.*.test": "in the middle", "a.test*": "in the middle",
		"a.test//a": "plainly", "a.test/../a": "plainly", "a.test/%61": "plainly",
		`a.test/\`: "plainly", "a.test/%": "plainly", "a/" + strings.Repeat("é", 200): "shorten",
	} {
		r, err := ParseRoute(given)
		if err == nil && r.String() != want || err != nil && !strings.Contains(err.Error(),
			" "+want) {
			t.Errorf("%q: got %v, %v; want %s", given, r, err, want)
		}
	}
}

func TestRoutesMatchAsOnCloudflare(t *testing.T) {
	for route, urls := range map[string]string{
		"a.test":            "a.test/ A.test.:8080/b?c https://a.test/../b !b.a.test/ !/",
		"a.test/":           "a.test/ !a.test/b !a.test/?b",
		"a.test/b":          "a.test/b a.test/b#c !a.test/b/ !a.test/B !a.test/b?c !a.test/b?",
		"a.test/b*":         "a.test/b a.test/b2 a.test/b/c?d a.test/b?c !a.test/ !a.test/?/b",
		"a.test/b/*":        "a.test/b/ a.test/b/c%2Fd a.test/b/https://c a.test/b/.c !a.test/b",
		"a.test/%C3%A9*":    "a.test/é a.test/%c3%a9 a.test/%C3%A9/b !a.test/e",
		"*.a.test/*":        "b.a.test/ c.b.a.test/d !a.test/ !ba.test/ !b.a.test.c/",
		"*a.test/*":         "a.test/ b.a.test/ ba.test/ !test/",
		"*/b*":              "a.test/b [::1]:80/b /b !a.test/c",
		"https://a.test/*":  "https://a.test/ !a.test/",
		"http://*.a.test/*": "b.a.test/ !https://b.a.test/",
	} {
		for url := range strings.FieldsSeq(urls) {
			url, misses := strings.CutPrefix(url, "!")
			if got := routerOf(route).Find(parseRequest(url)); (got == "") != misses {
				t.Errorf("%s, %s: got %q", route, url, got)
			}
		}
	}
}

func TestMostSpecificRouteWins(t *testing.T) {
	all := []string{"www.a.test/b/c", "www.a.test/b/c*", "www.a.test/b/*", "*www.a.test/b/*",
		"www.a.test/b*", "www.a.test", "*w.a.test/*", "*a.test/b/c*", "*.a.test/b/*", "*a.test/b/*",
		"*.a.test/*", "*.test/b/c", "*/b/c", "*"}
	q := parseRequest("www.a.test/b/c")
	for i, want := range all {
		if got := routerOf(all[i:]...).Find(q); got != want {
			t.Errorf("%s wins over %s", got, want)
		}
	}
	q.NoDefault = true
	if routerOf("*").Find(q) != "" || routerOf("*/b/c").Find(q) == "" {
		t.Error("a program's own pages must come before the default Worker, and after routes")
	}
}

func TestAmbiguousPathsReachNoWorker(t *testing.T) {
	shared := routerOf("a.test", "a.test/admin/*", "a.test/key", "b.test", "*")
	alone := NewRouter(&Table{Workers: map[string]*Worker{"w": {Name: "w",
		Hosts: []string{"*", "a.test/admin/*"}, Split: Split{Stable: "a"}}}})
	for _, target := range []string{"/x/../admin/", "/admin/../x", "/admin/%2e%2E/x", "/admin/..",
		"/./admin/", `/admin/..\x`, `/admin\x`, "/%61dmin/", "/admin%2Fx", "//admin/",
		"/admin/..%2Fx", "/admin/.. ", "/key ", "/admin/..?x", "/admin/..#x"} {
		q := Request{Scheme: "http", Host: "a.test", Target: target}
		if got := shared.Find(q); got != "" {
			t.Errorf("%q reaches %s", target, got)
		}
		if alone.Find(q) != "w" {
			t.Errorf("%q misses a Worker that has the whole host", target)
		}
		q.Host = "b.test"
		if shared.Find(q) != "b.test" {
			t.Errorf("%q misses a host without routes", target)
		}
	}
	// HTTP/2 lets such a host through.
	if got := shared.Find(Request{Host: "a.test:80/admin/?", Target: "/"}); got != "" {
		t.Errorf("a path in the host reaches %s", got)
	}
}

func TestOverlappingRoutes(t *testing.T) {
	for pair, want := range map[string]bool{"a.test a.test/b": true, "* a.test/": true,
		"*.a.test/b* *b.a.test/b/c": true, "https://a.test *a.test/b": true,
		"a.test/b a.test/b*": true, "a.test *.a.test": false, "a.test/b a.test/b/*": false,
		"http://a.test https://a.test": false, "*.a.test *.b.test": false} {
		first, second, _ := strings.Cut(pair, " ")
		a, _ := ParseRoute(first)
		b, _ := ParseRoute(second)
		if a.Overlaps(b) != want || b.Overlaps(a) != want {
			t.Errorf("%s: want %v", pair, want)
		}
	}
}

func TestRoutesBeyondTheLimitOnlyWarn(t *testing.T) {
	code := parseCode("a", []string{"file="})
	for i := range MaxHosts + 1 {
		code.Routes = append(code.Routes, fmt.Sprint("a.test/", i))
	}
	p, err := new(Table).Announce(&Change{ID: "one", Kind: KindDeploy, Worker: "w", Code: code})
	if err != nil || len(p.Worker.Hosts) != MaxHosts || len(p.Warnings) != 1 {
		t.Errorf("got %+v, %v", p, err)
	}
}

// FuzzRoutes holds that a stored route keeps its meaning, and that a Worker gets only paths that
// are its own once they are decoded and cleaned.
func FuzzRoutes(f *testing.F) {
	f.Add("*.a.test/é*", "b.a.test", "/%C3%A9/../x")
	f.Add("a.test/admin/*", "a.test:80", "/admin/a%2Fb?c")
	f.Fuzz(func(t *testing.T, given, host, target string) {
		r, err := ParseRoute(given)
		if err != nil {
			return
		}
		if again, err := ParseRoute(r.String()); again != r {
			t.Fatalf("%q is stored as %v, which is %v, %v", given, r, again, err)
		}
		router := routerOf(r.String(), "*")
		got := router.Find(Request{Scheme: "http", Host: host, Target: target})
		raw, err := url.PathUnescape(target)
		if got == "" || err != nil || !strings.HasPrefix(raw, "/") ||
			strings.ContainsAny(raw, "?#% ") {
			return
		}
		raw = strings.ReplaceAll(raw, `\`, "/")
		clean := strings.TrimSuffix(path.Clean(raw+"x"), "x") // x keeps a final slash
		if want := router.Find(Request{Scheme: "http", Host: host, Target: clean}); got != want {
			t.Fatalf("%q reaches %s, but %q reaches %s", target, got, clean, cmp.Or(want, "nobody"))
		}
	})
}

func BenchmarkFind(b *testing.B) {
	const most = MaxWorkers * MaxHosts
	for _, c := range []struct {
		name, route, url string
		routes           int
	}{
		{"host", "h%d.test", "h0.test/a", 1},
		{"paths", "a.test/p%d/*", "a.test/p0/a", 10},
		{"most-wildcards", "*.h%d.test/a/*", "b.h0.test/a/b", most},
		{"most-paths", "a.test/p%d/*", "a.test/miss", most},
	} {
		routes := slices.Repeat([]string{"*"}, c.routes+1)
		for i := range c.routes {
			routes[i] = fmt.Sprintf(c.route, i)
		}
		r, q := routerOf(routes...), parseRequest(c.url)
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				r.Find(q)
			}
		})
	}
}
