package scaffold

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
)

// Otherwise the next release would take today's kit for an edited one.
func TestDigestsIncludeTodaysKit(t *testing.T) {
	for _, name := range []string{kitFile, vitestFile} {
		text := pagetest.Read(t, "templates/worker/"+name+".tmpl")
		if d := digest([]byte(text)); !slices.Contains(kitDigests, d) {
			t.Errorf("add %q to kitDigests for %s", d, name)
		}
	}
}

func TestUpdateOfTheKitLosesNoEdits(t *testing.T) {
	type texts map[string]string
	const beside = "test/worker.new.js"
	kit := pagetest.Read(t, "templates/worker/"+kitFile+".tmpl")
	vitest := pagetest.Read(t, "templates/worker/"+vitestFile+".tmpl")

	for name, c := range map[string]struct {
		before, after texts
		err           error
	}{
		"no kit": {nil, texts{kitFile: kit, vitestFile: vitest}, nil},
		"CRLF": {texts{kitFile: strings.ReplaceAll(kit, "\n", "\r\n")},
			texts{kitFile: kit, beside: "", vitestFile: ""}, nil},
		"Vitest": {texts{kitFile: kit, "package.json": "vitest"}, texts{vitestFile: vitest}, nil},
		"edited": {texts{kitFile: "a"}, texts{kitFile: "a", beside: kit}, nil},
		"both edited": {texts{kitFile: "a", beside: "b"},
			texts{kitFile: "a", beside: "b"}, errEdited},
	} {
		dir := t.TempDir()
		if _, _, err := WriteKit(dir); err == nil {
			t.Fatal("an empty directory has got a kit")
		}
		err := createFile(filepath.Join(dir, "wrangler.toml"), "")
		for file, text := range c.before {
			err = errors.Join(err, createFile(filepath.Join(dir, file), text))
		}
		if err != nil {
			t.Fatal(err)
		}

		for range 2 {
			if _, _, err := WriteKit(dir); !errors.Is(err, c.err) {
				t.Errorf("%s: got %v, want %v", name, err, c.err)
			}
		}
		for file, want := range c.after {
			if got, _ := os.ReadFile(filepath.Join(dir, file)); string(got) != want {
				t.Errorf("%s: %s has %.40q, want %.40q", name, file, got, want)
			}
		}
	}
}
