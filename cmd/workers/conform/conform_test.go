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
)

var (
	npm = flag.String("conform.npm", "",
		"a directory in which testdata/libraries/package.json is installed")
	record = flag.Bool("conform.record", false, "write the answers of workerd to the transcripts")
)

func TestOwnProjects(t *testing.T) { each(t, "own", onRingfence) }

func TestLibraries(t *testing.T) { each(t, "libraries", onRingfence) }

// TestWorkerd holds that the transcripts are those of workerd.
func TestWorkerd(t *testing.T) {
	if *npm == "" {
		t.Skip("needs -conform.npm")
	}
	each(t, "own", onWorkerd)
	each(t, "libraries", onWorkerd)
}

// each runs a test for each project of a kind.
func each(t *testing.T, kind string, test func(t *testing.T, project, transcript string)) {
	source, err := filepath.Abs(filepath.Join("testdata", kind))
	must(t, err)
	root := source
	if kind == "libraries" {
		if *npm == "" {
			t.Skip("needs -conform.npm")
		}
		// A bundler looks for packages in the directories above a project.
		root, err = os.MkdirTemp(*npm, "projects")
		must(t, err)
		t.Cleanup(func() { os.RemoveAll(root) })
		must(t, os.CopyFS(root, os.DirFS(source)))
	}
	transcripts, _ := filepath.Glob(filepath.Join(source, "*", "transcript.txt"))
	if len(transcripts) == 0 {
		t.Fatalf("%s has no projects", source)
	}
	for _, transcript := range transcripts {
		name := filepath.Base(filepath.Dir(transcript))
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, filepath.Join(root, name), transcript)
		})
	}
}

func onRingfence(t *testing.T, project, transcript string) {
	if *record {
		t.Skip("the transcripts are being written")
	}
	want := parseTranscript(string(read(t, transcript)))
	got, err := drive(t.Context(), startRingfence(t, project, startOrigin(t)), want)
	compare(t, got, want, true)
	must(t, err)
}

func onWorkerd(t *testing.T, project, transcript string) {
	want := parseTranscript(string(read(t, transcript)))
	got, err := drive(t.Context(), startWorkerd(t, project, startOrigin(t)), want)
	if *record && err == nil {
		must(t, os.WriteFile(transcript, []byte(formatTranscript(got)), 0o644))
		return
	}
	compare(t, got, want, false)
	must(t, err)
}

// compare reports the lines that differ. If excuse is set, it leaves out those that a command
// `differs` names.
func compare(t *testing.T, got, want []exchange, excuse bool) {
	t.Helper()
	var excused []string
	for i, e := range got {
		if rest, ok := strings.CutPrefix(e.command, "differs "); ok && excuse {
			name, _, _ := strings.Cut(rest, " | ")
			excused = append(excused, name+": ")
		}
		g, w := without(e.answer, excused), without(want[i].answer, excused)
		if len(w) > 0 {
			excused = nil
		}
		if slices.Equal(g, w) {
			continue
		}
		var report strings.Builder
		for _, line := range w {
			if !slices.Contains(g, line) {
				fmt.Fprintf(&report, "\nwant %.1000s", line)
			}
			name, _, _ := strings.Cut(line, ": ")
			at := slices.IndexFunc(g, func(s string) bool {
				return strings.HasPrefix(s,
					name+": ")
			})
			if at >= 0 && !slices.Contains(w, g[at]) {
				fmt.Fprintf(&report, "\ngot  %.1000s", g[at])
				g = slices.Delete(g, at, at+1)
			}
		}
		for _, line := range g {
			if !slices.Contains(w, line) {
				fmt.Fprintf(&report, "\ngot  %.1000s", line)
			}
		}
		if report.Len() == 0 {
			fmt.Fprintf(&report, "\nwant %q\ngot  %q", w, g)
		}
		t.Errorf("%.200s%s", e.command, &report)
	}
}

func without(lines, cases []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		return slices.ContainsFunc(cases, func(name string) bool {
			return strings.HasPrefix(strings.TrimPrefix(line, "| "), name)
		})
	})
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
