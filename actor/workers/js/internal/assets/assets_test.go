package assets

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/workers/program"
)

func site() *program.Assets {
	a := &program.Assets{Files: map[string]string{}}
	for _, f := range []string{"/index.html", "/404.html", "/flat.html", "/dir/index.html",
		"/dir/404.html", "/app.js", "/a b+ü.txt"} {
		a.Files[f] = "hash of " + f
	}
	return a
}

func show(a Answer) string {
	return strings.TrimSpace(fmt.Sprint(a.Status, " ", a.File, a.Location))
}

func TestHTMLHandling(t *testing.T) {
	const flat, dir, root = "200 /flat.html", "200 /dir/index.html", "200 /index.html"
	for path, want := range map[string][4]string{
		"/":                {root, root, root, "404"},
		"/index":           {"307 /", "307 /", "307 /", "404"},
		"/index.html":      {"307 /", "307 /", "307 /", root},
		"/flat":            {flat, "307 /flat/", flat, "404"},
		"/flat/":           {"307 /flat", flat, "307 /flat", "404"},
		"/flat.html":       {"307 /flat", "307 /flat/", "307 /flat", flat},
		"/flat/index.html": {"307 /flat", "307 /flat/", "307 /flat", "404"},
		"/dir":             {"307 /dir/", "307 /dir/", dir, "404"},
		"/dir/":            {dir, dir, "307 /dir", "404"},
		"/dir.html":        {"307 /dir/", "307 /dir/", "307 /dir", "404"},
		"/dir/index.html":  {"307 /dir/", "307 /dir/", "307 /dir", dir},
	} {
		for i, handling := range []string{"", "force-trailing-slash", "drop-trailing-slash",
			"none"} {
			a := site()
			a.HTMLHandling = handling
			if got := show(Find(a, Request{Method: "GET", Path: path})); got != want[i] {
				t.Errorf("%s with %q: %s, want %s", path, handling, got, want[i])
			}
		}
	}
}

func TestPathsAndMissingFiles(t *testing.T) {
	const spa = "single-page-application"
	for _, c := range []struct{ notFound, method, path, want string }{
		{"", "HEAD", "/app.js", "200 /app.js"},
		{"", "POST", "/app.js", "405"},
		{"", "POST", "/x", "404"},
		{"", "GET", "/a%20b%2B%C3%BC.txt", "200 /a b+ü.txt"},
		{"", "GET", "/a%20b+%C3%BC.txt", "307 /a%20b%2B%C3%BC.txt?q"},
		{"", "GET", "//app.js", "307 /app.js?q"},
		{"", "GET", "/%zz", "404"},
		{spa, "GET", "/x/y", "200 /index.html"},
		{spa, "GET", "/%2F/other.test", "307 /other.test?q"},
		{spa, "GET", `/\other.test`, "307 /%5Cother.test?q"},
		{spa, "GET", "/dir/../app.js", "404"},
		{spa, "GET", "/dir/%2e%2e%2fapp.js", "404"},
		{"404-page", "GET", "/x/y", "404 /404.html"},
		{"404-page", "GET", "/dir/x/y", "404 /dir/404.html"},
		{"404-page", "GET", "", "404"},
	} {
		a := site()
		a.NotFoundHandling = c.notFound
		if got := show(Find(a, Request{Method: c.method, Path: c.path,
			Query: "?q"})); got != c.want {
			t.Errorf("%v: %s", c, got)
		}
	}
}

func TestWorkerFirst(t *testing.T) {
	for _, c := range []struct {
		patterns, path  string
		navigates, want bool
	}{
		{"", "/app.js", false, false},
		{"", "/dir", false, false},
		{"", "/api", false, true},
		{"", "/api", true, false},
		{"/*", "/app.js", true, true},
		{"/api/* !/api/docs/*", "/api/x", true, true},
		{"/api/* !/api/docs/*", "/api/docs/x", false, false},
		{"/api/* !/api/docs/*", "/api", false, false},
		{"/*/b/*.js", "/a/b/c.js", false, true},
		{"/*/b/*.js", "/a/b/c.json", false, false},
		{"/a", "/ab", false, false},
	} {
		a := site()
		a.NotFoundHandling, a.RunWorkerFirst = "single-page-application", strings.Fields(c.patterns)
		if WorkerFirst(a, Request{Method: "GET", Path: c.path, Navigates: c.navigates}) != c.want {
			t.Errorf("%v: the opposite", c)
		}
	}
}

func FuzzRedirectsStayOnTheHostAndEnd(f *testing.F) {
	for _, path := range []string{"/dir", "//x", "/%2f%2Fx", "/%", "/flat/index", "/%252e"} {
		f.Add(path)
	}
	f.Fuzz(func(t *testing.T, path string) {
		for _, handling := range []string{"", "force-trailing-slash", "drop-trailing-slash"} {
			a := site()
			a.HTMLHandling, a.NotFoundHandling = handling, "404-page"
			to := Find(a, Request{Method: "GET", Path: path}).Location
			if to != "" && (to[0] != '/' || strings.HasPrefix(to, "//") ||
				Find(a, Request{Method: "GET", Path: to}).Location != "") {
				t.Errorf("%q leads to %q", path, to)
			}
		}
	})
}

func TestCacheIsBoundedAndSharesReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads atomic.Int32
		open := make(chan struct{})
		c := NewCache(2*(100+overhead), func(_ context.Context, hash string) ([]byte, error) {
			reads.Add(1)
			<-open
			if hash == "bad" {
				return nil, errors.New("not found")
			}
			return make([]byte, 100), nil
		})
		left, leave := context.WithCancel(t.Context())
		leave()
		for range 3 {
			if _, err := c.Get(left, "a"); err == nil {
				t.Fatal("no error for a caller that has left")
			}
		}
		close(open)
		for i, step := range []struct {
			hash  string
			reads int32
		}{{"a", 1}, {"b", 2}, {"a", 2}, {"c", 3}, {"a", 3}, {"b", 4}, {"bad", 5}, {"bad", 6}} {
			_, err := c.Get(t.Context(), step.hash)
			if (err != nil) != (step.hash == "bad") || reads.Load() != step.reads {
				t.Fatalf("step %d: %v after %d reads", i, err, reads.Load())
			}
		}
	})
}
