//go:build slow

package workerstest

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/pagetest"
)

// TestWorkerOfTheReadme follows the README's steps for an object in JavaScript.
func TestWorkerOfTheReadme(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../README.md")
	check(t, err)
	steps := regexp.MustCompile("(?s)`ringfence init (\\w+)`.*?`(\\S+)`.*?```js\n(.*?)```").
		FindStringSubmatch(pagetest.FindPart(t, string(page), "first worker"))
	if steps == nil {
		t.Fatal("the README lacks the init command, the file's name or its code")
	}
	dir := t.TempDir()
	project := steps[1]
	file := steps[2]
	code := steps[3]
	if out, err := program(t, dir, "init", project).CombinedOutput(); err != nil {
		t.Fatalf("init: %v\n%s", err, out)
	}
	save(t, dir, files{file: code})
	for _, want := range []string{"1", "2"} { // the count survives a restart
		d := startDev(t, filepath.Join(dir, project))
		d.answers("/", want)
		d.stop()
	}
}
