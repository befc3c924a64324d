//go:build slow

package conform

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var (
	npm = flag.String("conform.npm", "",
		"a directory in which testdata/libraries/package.json is installed")
	record = flag.Bool("conform.record", false, "write the answers of Wrangler to the transcripts")
	engine = flag.String("conform.engine", "quickjs", "the engine of all Workers: quickjs or v8")
	nodeJS = flag.String("conform.nodejs", "", "the Node.js for V8; default: node on the PATH")
)

func TestOwnProjects(t *testing.T) { each(t, "own", checkRingfence) }

// In a cluster, a run may replay after any step. No answer may depend on whether it does.
func TestWorkflowsWithAReplayAfterEachStep(t *testing.T) {
	p := project{kind: "own", name: "workflows"}
	text := string(read(t, p.join("transcript.txt")))
	p.script = parseTranscript(strings.Replace(text, "\ndev ", "\ndev --replay ", 1))
	if flags, _ := p.script.find("dev"); !slices.Contains(flags, "--replay") {
		t.Fatal("the transcript has no line for the flags of dev")
	}
	p.check(t, startDev(t, p), *engine)
}

func TestLibraries(t *testing.T) {
	slowtest.Step(t, "workerd")
	needPackages(t)
	each(t, "libraries", checkRingfence)
}

// TestWrangler holds that the transcripts are those of Wrangler.
func TestWrangler(t *testing.T) {
	slowtest.Step(t, "transcripts")
	needPackages(t)
	test := checkWrangler
	if *record {
		test = recordWrangler
	}
	each(t, "own", test)
	each(t, "libraries", test)
}

func needPackages(t *testing.T) {
	if *npm == "" {
		t.Skip("needs -conform.npm")
	}
}

func checkRingfence(t *testing.T, p project) {
	if needs, ok := p.script.find("engine"); ok && needs[0] != *engine {
		t.Skip("needs -conform.engine " + needs[0])
	}
	p.eachDate(t, func(t *testing.T, p project) {
		if p.script.has("dev", "run", "output", "cron") {
			p.check(t, startDev(t, p), *engine)
		} else {
			p.check(t, startNode(t, p), *engine)
		}
	})
}

func checkWrangler(t *testing.T, p project) {
	p.eachDate(t, func(t *testing.T, p project) { p.check(t, startWrangler(t, p), "") })
}

func (p project) check(t *testing.T, on target, engine string) {
	got, err := drive(t.Context(), on, p.script)
	for _, fault := range p.script.compare(got, p.date, engine) {
		t.Error(fault)
	}
	must(t, err)
}

func recordWrangler(t *testing.T, p project) {
	p.eachDate(t, func(t *testing.T, p project) {
		got, err := drive(t.Context(), startWrangler(t, p), p.script)
		must(t, err)
		for i, e := range got {
			kept := &p.script[i]
			if p.date == "" {
				kept.answer = e.answer
				clear(kept.under)
			} else if !slices.Equal(e.answer, kept.answer) {
				kept.under[p.date] = e.answer
			}
		}
	})
	if !t.Failed() {
		must(t, os.WriteFile(p.join("transcript.txt"), []byte(p.script.format()), 0o644))
	}
}

// startOrigin starts the server that a project may fetch from, and returns its URL.
func startOrigin(t *testing.T) string {
	mux := http.NewServeMux()
	mux.HandleFunc("/echo", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header()["Set-Cookie"] = []string{"a=1", "b=2"}
		fmt.Fprintf(w, "%s %s type=%s x=%s body=%s", r.Method, r.RequestURI,
			r.Header.Get("Content-Type"), r.Header.Get("X-Test"), body)
	})
	mux.Handle("/302", http.RedirectHandler("/echo?moved", http.StatusFound))
	mux.Handle("/307", http.RedirectHandler("/echo?moved", http.StatusTemporaryRedirect))
	mux.HandleFunc("/never", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL
}

func read(t *testing.T, path ...string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return b
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
