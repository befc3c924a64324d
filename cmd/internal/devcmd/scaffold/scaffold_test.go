package scaffold

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestAnyDirectoryGivesAValidName(t *testing.T) {
	long := strings.Repeat("a", 39)
	for dir, want := range map[string]string{
		"/a/hello": "hello", `/My "Shop"_2`: "my-shop-2", "/日本": "app", "/": "app",
		"/v1": "app-v1", "/aux": "app-aux", "/2048": "app-2048", long + " b": long,
	} {
		if got := deriveName(dir); got != want {
			t.Errorf("%s: got %q, want %q", dir, got, want)
		}
	}
}

func TestGoModuleMatchesThisBuild(t *testing.T) {
	own, err := os.ReadFile("../../../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	head := "module example.com/shop\n" + string(regexp.MustCompile(`\ngo .*\n`).Find(own))
	clone, err := filepath.Abs("../../../..")
	if err != nil {
		t.Fatal(err)
	}
	if got := FindSource(""); got.Clone != clone && got != (Source{}) { // none under -trimpath
		t.Errorf("the source of a program without a version is %+v, want %s", got, clone)
	}
	for from, want := range map[Source]string{
		{}:                   head,
		FindSource("v0.3.0"): head + "\nrequire " + module + " v0.3.0\n",
		{Clone: "/my clone"}: head + "\nreplace " + module + " => \"/my clone\"\n",
	} {
		dir := filepath.Join(t.TempDir(), "shop")
		if _, err := Write(dir, Go, from); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(filepath.Join(dir, "go.mod")); string(got) != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}

func TestNewRepositoryKeepsItsReadmeAndLicence(t *testing.T) {
	for _, kind := range []Kind{Worker, Go} {
		for _, name := range []string{"README.md", "LICENSE"} {
			path := filepath.Join(t.TempDir(), name)
			if err := createFile(path, "mine"); err != nil {
				t.Fatal(err)
			}
			if _, err := Write(filepath.Dir(path), kind, Source{}); err != nil {
				t.Errorf("%s: %v", kind, err)
			}
			if got, err := os.ReadFile(path); string(got) != "mine" {
				t.Errorf("%s: %s has %q, %v", kind, name, got, err)
			}
		}
	}
}
