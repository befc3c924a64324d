package script

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Update is the flag -update of go test. With it, tests write their output to the files in place of
// comparing it.
var Update = flag.Bool("update", false, "rewrite the files in testdata; look at the diff")

// Play calls play with the text of each file that matches the pattern. play must return the
// commands with their output. The result must equal the text.
func Play(t *testing.T, pattern string, play func(t *testing.T, text string) string) {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("no scripts at %s: %v", pattern, err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), filepath.Ext(file)), func(t *testing.T) {
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			Compare(t, file, play(t, string(want)), string(want))
		})
	}
}

// Compare fails the test at the first line that differs. With Update, it writes got to the file.
func Compare(t *testing.T, file, got, want string) {
	t.Helper()
	if *Update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	g, w := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i := range max(len(g), len(w)) {
		if i >= len(g) || i >= len(w) || g[i] != w[i] {
			t.Fatalf("%s:%d: got\n%s",
				file, i+1, strings.Join(g[min(max(0, i-3), len(g)):min(len(g), i+4)], "\n"))
		}
	}
}
