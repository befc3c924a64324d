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
	own, err := os.ReadFile("../../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	head := "module example.com/shop\n" + string(regexp.MustCompile(`\ngo .*\n`).Find(own))
	for version, want := range map[string]string{
		"":       head,
		"v0.3.0": head + "\nrequire github.com/ringfence/ringfence v0.3.0\n",
	} {
		dir := filepath.Join(t.TempDir(), "shop")
		if _, err := Write(dir, Go, version); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(filepath.Join(dir, "go.mod")); string(got) != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}
