//go:build slow

package workerstest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/freeport"
)

// tutorialStep matches a file with the verb that introduces it, or a command with its output.
var tutorialStep = regexp.MustCompile(
	"(Replace |Create )?`(\\S+)`:\n\n```(?:js|jsonc|sql)\n((?s).*?)```" +
		`|(?m)^    (\w.*?)(?: +# prints (.*))?$`)

func TestTutorial(t *testing.T) {
	followPage(t, manual+"tutorial.md", t.TempDir(), 23, "npm", "curl")
}

func TestPageOfTheShopExample(t *testing.T) {
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS("../../../../actor/examples/workers-shop")))
	followPage(t, filepath.Join(dir, "README.md"), dir, 11, "curl")
}

// followPage takes the steps of a page in dir, on free ports. A file that the page only shows must
// be there already.
func followPage(t *testing.T, name, dir string, minSteps int, tools ...string) {
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skip(err)
		}
	}
	page, err := os.ReadFile(name)
	check(t, err)
	steps := tutorialStep.FindAllStringSubmatch(string(page), -1)
	if len(steps) < minSteps {
		t.Fatalf("found only %d steps", len(steps))
	}
	port, err := freeport.Run(30)
	check(t, err)
	env := append(shellEnv(t), fmt.Sprint("RINGFENCE_SERVER=127.0.0.1:", port))
	var dev *process
	for _, step := range steps {
		verb, file, code := step[1], step[2], step[3]
		line, want := step[4], step[5]
		switch {
		case verb != "":
			save(t, dir, files{file: code})
			if strings.HasPrefix(file, "src/") {
				dev.wait("Deployed hello")
			}
		case file != "":
			if got, err := os.ReadFile(filepath.Join(dir, file)); string(got) != code {
				t.Errorf("%s differs from the page: %v\n%s", file, err, got)
			}
		case strings.HasPrefix(line, "cd "):
			dir = filepath.Join(dir, strings.TrimPrefix(line, "cd "))
		case strings.HasPrefix(line, "ringfence dev"):
			dev = start(t, dir, append(strings.Fields(line)[1:], "--base-port", fmt.Sprint(port))...)
			dev.wait("Started in ")
		case line == "ringfence up":
			dev.stop()
			up := start(t, dir, "up", "--base-port", fmt.Sprint(port), "--timing", "slow")
			up.wait("From another terminal")
			defer up.stop()
		default:
			c := exec.Command("sh", "-c", strings.ReplaceAll(line, "7423", fmt.Sprint(port+3)))
			var stderr strings.Builder
			c.Dir, c.Env, c.Stderr = dir, env, &stderr
			out, err := c.Output()
			if err != nil || want != "" && strings.TrimSpace(string(out)) != want {
				t.Fatalf("%s: %v; want %q, got\n%s%s", line, err, want, out, &stderr)
			}
		}
	}
}

// shellEnv returns an environment in which the command ringfence is this program.
func shellEnv(t *testing.T) []string {
	exe, err := os.Executable()
	check(t, err)
	bin := t.TempDir()
	check(t, os.Symlink(exe, filepath.Join(bin, "ringfence")))
	return append(os.Environ(), cmdtest.ProgramEnv+"=1", "PATH="+bin+":"+os.Getenv("PATH"),
		"npm_config_update_notifier=false", "no_proxy=localhost")
}
