package editor

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/deploy"
)

func TestFilesKeepTheirForm(t *testing.T) {
	for _, c := range []struct{ old, edited, want string }{
		{"a\nb\n", "a\nx\nb\n", "a\nx\nb\n"},
		{"a\r\nb\r\n", "a\nx\nb\n", "a\r\nx\r\nb\r\n"},
		{bom + "ä\r\nb", "ö\nb", bom + "ö\r\nb"},
		{bom + "a\r\n", bom + "a\r\nb\r\n", bom + "a\r\nb\r\n"}, // from a script
		{"a\r\nb\nc\nd\re\n", "a\nb\nX\nd\ne\n", "a\r\nb\nX\nd\re\n"},
		{"a\r\n", "", ""},
		{"", "a\n", "a\n"},
	} {
		if got := restore(c.old, c.edited); got != c.want {
			t.Errorf("%q to %q: got %q, want %q", c.old, c.edited, got, c.want)
		}
	}
}

func TestChangesThatAreRefused(t *testing.T) {
	s := &deploy.Sources{Inputs: map[string]deploy.Input{
		"node_modules/a/a.js": {},
		"logo.bin":            {Own: true, Loader: "data"},
		"latin.js":            {Own: true, Content: []byte("\xe4")},
	}}
	for name, want := range map[string]string{"node_modules/a/a.js": "belongs to a package",
		"logo.bin": "only text", "latin.js": "only text", "../a.js": "want a path",
		"/a.js": "want a path", "": "want a path", "a\n.js": "want a path",
		"wrangler.jsonc": "run `deploy`", "node_modules": "one name", "logo.bin/a.js": "one name"} {
		_, err := contents(s, map[string]*string{name: new("x")})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", name, err, want)
		}
	}
}

func TestPatchApplies(t *testing.T) {
	long := strings.Repeat("same\n", 20)
	before := map[string]string{"src/a.js": "1\n" + long + "2\n", "win.js": bom + "a\r\nb\r\n",
		"no end.js": "a\nb", "grüße.js": "a\n", "gone.js": "a\n", "same.js": "a\r\n",
		`"q".js`: "a\n"}
	changes := map[string]*string{"src/a.js": new("one\n" + long + "two\n"),
		"win.js": new("x\nb\nc\n"), "no end.js": new("a\nc"), "grüße.js": new("b\n"),
		"gone.js": nil, "same.js": new("a\n"), `"q".js`: new("b\n"), "lib/new.js": new("n\n"),
		"empty.js": new("")}
	s := &deploy.Sources{Inputs: map[string]deploy.Input{}}
	for name, text := range before {
		s.Inputs[name] = deploy.Input{Own: true, Content: []byte(text)}
	}
	changed, err := contents(s, changes)
	if _, has := changed["same.js"]; err != nil || has || len(changed) != len(changes)-1 {
		t.Fatalf("got %q, %v", changed, err)
	}
	for _, tool := range [][]string{{"git", "apply"}, {"patch", "-p1"}} {
		t.Run(tool[0], func(t *testing.T) {
			if _, err := exec.LookPath(tool[0]); err != nil {
				t.Skipf("the patch cannot be applied without this program: %v", err)
			}
			root := t.TempDir()
			dir := filepath.Join(root, "project") // not the root of the repository
			_ = exec.Command("git", "init", root).Run()
			if err := os.MkdirAll(filepath.Join(dir, "src"), 0o755); err != nil {
				t.Fatal(err)
			}
			for name, text := range before {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			c := exec.Command(tool[0], tool[1:]...)
			c.Dir, c.Stdin = dir, strings.NewReader(s.Patch(changed))
			c.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull, "GIT_CONFIG_NOSYSTEM=1")
			if out, err := c.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s\n%s", err, out, s.Patch(changed))
			}
			for name, want := range changed {
				got, err := os.ReadFile(filepath.Join(dir, name))
				if string(got) != string(want) || (err != nil) != (want == nil) {
					t.Errorf("%s: got %q, %v; want %q", name, got, err, want)
				}
			}
		})
	}
}

func TestPatchBeginsAtTheProject(t *testing.T) {
	own := func(text string) deploy.Input { return deploy.Input{Own: true, Content: []byte(text)} }
	s := &deploy.Sources{ // an earlier edit has changed three files, added two and removed one
		Inputs: map[string]deploy.Input{"once": own("2\n"), "twice": own("2\n"), "back": own("2\n"),
			"added": own("1\n"), "brief": own("1\n")},
		Project: map[string][]byte{"once": []byte("1\n"), "twice": []byte("1\n"),
			"back": []byte("1\n"), "added": nil, "brief": nil, "gone": []byte("1\n")}}
	got := s.Patch(map[string][]byte{"twice": []byte("3\n"), "back": []byte("1\n"), "brief": nil})
	want := "--- /dev/null\n+++ b/added\n@@ -0,0 +1 @@\n+1\n" +
		"--- a/gone\n+++ /dev/null\n@@ -1 +0,0 @@\n-1\n" +
		"--- a/once\n+++ b/once\n@@ -1 +1 @@\n-1\n+2\n" +
		"--- a/twice\n+++ b/twice\n@@ -1 +1 @@\n-1\n+3\n"
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
