package assets

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/program"
)

func TestRedirectsComeBeforeFilesAndTheWorker(t *testing.T) {
	a := &program.Assets{Files: map[string]string{"/old": "1", "/pub/a": "2", "/private": "3"},
		RunWorkerFirst: []string{"/private", "/go/api"},
		Rules: &program.AssetRules{Redirects: []program.Redirect{
			{From: "/old", To: "/new#top", Status: 301},
			{From: "/go/*", To: "/:splat", Status: 302},
			{From: "/go/hidden", To: "/never", Status: 302},
			{From: "/own/*", To: "https://site.test/:splat", Status: 302},
			{From: "/u/:id", To: "https://other.test/?id=:id", Status: 308},
			{From: "/p/:id/:id2", To: "/:id2/:id/:id_x", Status: 302},
			{From: "/files/*", To: "/pub/:splat", Status: 200}}}}
	for path, want := range map[string]string{
		"/old": "{301  /new?q#top}", "/go/hidden": "{302  /hidden?q}", "/go/api": "worker",
		"/u/7": "{308  https://other.test/?id=7}", "/u/7/8": "worker", "/files/a": "{200 /pub/a }",
		"/files/b": "{404  }", "/files/../private": "{404  }",
		"/go//other.test": "{302  /other.test?q}", `/go/\other.test`: "{302  /other.test?q}",
		"/own//other.test": "{302  /other.test?q}", "/p/a/b": "{302  /b/a/a_x?q}",

		strings.Repeat("/", maxMatched) + "pub/a": "{414  }",
	} {
		r, got := Request{Method: "GET", Path: path, Query: "?q"}, "worker"
		if rules := LoadRules(a); !rules.WorkerFirst(a, r) {
			got = fmt.Sprint(rules.Find(a, "https://site.test", r))
		}
		if got != want {
			t.Errorf("%.40s: got %s, want %s", path, got, want)
		}
	}
}

func TestHeaderRulesReplaceAddAndRemove(t *testing.T) {
	type set = map[string]string
	rules := compileRules(&program.AssetRules{Headers: []program.HeaderRule{
		{Pattern: "/*", Set: set{"a": "1", "b": "1"}},
		{Pattern: "/d/:name.txt", Unset: []string{"b"}, Set: set{"a": ":name"}},
		{Pattern: "https://:sub.test/*", Set: set{"c": ":sub :splat"}}}})
	for request, want := range map[[2]string]string{
		{"http://a.b.test", "/"}:             "map[A:[1] B:[1]]",
		{"http://WWW.test:81", "/d/x.y.txt"}: "map[A:[1 x.y] C:[www d/x.y.txt]]",
	} {
		h := http.Header{"A": {"default"}}
		rules.SetHeaders(h, request[0], request[1])
		if fmt.Sprint(h) != want {
			t.Errorf("%s: got %v, want %s", request, h, want)
		}
	}
}
