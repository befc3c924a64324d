//go:build slow

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const (
	module     = "github.com/ringfence/ringfence"
	goTutorial = "../../actor/docs/tutorial.md"
)

// TestFirstProgram runs the tutorial's program in one file as it is printed there.
func TestFirstProgram(t *testing.T) {
	slowtest.Step(t, "first")
	firstProgram(t, nil, fromClone)
}

// TestFirstProgramOfTutorial runs the whole tutorial, and with it the commands of dev.md that need
// no other cluster and no second build.
func TestFirstProgramOfTutorial(t *testing.T) {
	slowtest.Step(t, "first")
	tutorial := read(t, goTutorial)
	tutorial = strings.Replace(tutorial, pagetest.FindPart(t, tutorial, "first program"), "", 1)
	const gen = "\n    go run . gen --package ./show "
	tutorial = strings.Replace(tutorial, gen,
		gen+"--out showapi/refs.go # prints showapi/refs.go"+gen, 1)
	follow(t, tutorial, 4, 20, nil, fromClone)
	for _, c := range command.FindAllStringSubmatch(read(t, "../../actor/docs/dev.md"), -1) {
		if strings.HasPrefix(c[1], "go run ") && !strings.Contains(c[1], "--from") &&
			!strings.Contains(tutorial, "\n    "+c[1]) {
			t.Errorf("dev.md has %q, which the tutorial does not run", c[1])
		}
	}
}

// TestFirstProgramInstalled runs that program without a clone: first from a git URL, and then from
// the zip file that go has made of it, as a proxy would serve it. All other modules come from this
// machine's cache. It takes minutes if nothing is compiled yet.
func TestFirstProgramInstalled(t *testing.T) {
	slowtest.Step(t, "first")
	// Also gets module files that a build does not need.
	for _, args := range []string{"mod download", "list -m all"} {
		shell(t, "../..", nil, "go "+args)
	}
	machine := "file://" + strings.TrimSpace(shell(t, ".", nil, "go env GOMODCACHE")) +
		"/cache/download"
	repo := filepath.Join(t.TempDir(), "ringfence.git")
	// The repository has no tag: the page's lines must work without one.
	shell(t, "../..", []string{"GIT_DIR=" + repo, "GIT_WORK_TREE=."},
		"git init -q && git add -A && git -c user.name=t -c user.email=t@example.com commit -qm t")
	// The directory is always the same, so that the next run need not unpack the modules.
	cache, err := filepath.Abs("../../.cache/modules")
	if err != nil {
		t.Fatal(err)
	}
	// As in the other steps of .ci/run, so the other modules are already compiled.
	env := []string{"GOMODCACHE=" + cache, "GOTOOLCHAIN=local", "GOSUMDB=off",
		"GOFLAGS=" + os.Getenv("GOFLAGS") + " -modcacherw -trimpath", "CGO_ENABLED=0"}
	forget := func(t *testing.T) {
		shell(t, ".", nil, "rm -rf "+cache+"/github.com/ringfence "+cache+
			"/cache/download/github.com/ringfence "+cache+"/cache/vcs")
	}
	proxy := t.TempDir()
	t.Run("git", func(t *testing.T) {
		forget(t)
		firstProgram(t, append(env, "GOPROXY="+machine, "GOPRIVATE="+module,
			"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+repo+".insteadOf",
			"GIT_CONFIG_VALUE_0=https://"+module), published)
		shell(t, cache+"/cache/download", nil, "cp -r --parents github.com/ringfence "+proxy)
	})
	t.Run("zip", func(t *testing.T) {
		forget(t)
		firstProgram(t, append(env, "GOPROXY=file://"+proxy+","+machine), published)
	})
}

var (
	codeBlock = regexp.MustCompile("(?s)`([a-z_/]+\\.go)`[^`]*(?:`[a-z]+`[^`]*)*```go\n(.*?)```")
	command   = regexp.MustCompile(
		`(?m)^    ((?:go|\./\w+|kill|mkdir|cd) [^#\n]*)(?:# prints (.*)|#.*)?$`)
	address = regexp.MustCompile(`127\.0\.0\.1:74\d\d`)
)

// origin says where a program gets Ringfence from.
type origin int

const (
	fromClone origin = iota
	published        // the page's line with -replace is left out
)

func firstProgram(t *testing.T, env []string, from origin) {
	follow(t, pagetest.FindPart(t, read(t, goTutorial), "first program"), 1, 7, env, from)
}

// follow writes the files of a page and runs its commands, in their order. It moves the ports,
// because other programs may use the usual ones. It works outside the clone, to leave that clean.
func follow(t *testing.T, page string, wantFiles, wantCommands int, env []string, from origin) {
	clone, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	port, err := freeport.Run(30)
	if err != nil {
		t.Fatal(err)
	}
	page = movePorts(page, port)
	env = append(slices.Clone(env), fmt.Sprintf(
		"RINGFENCE_SERVER=127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d", port, port+10, port+20))
	files, commands := codeBlock.FindAllStringSubmatch(page, -1),
		command.FindAllStringSubmatch(page, -1)
	if len(files) != wantFiles || len(commands) != wantCommands {
		t.Fatalf("the page has %d files and %d commands: want %d and %d", len(files),
			len(commands), wantFiles, wantCommands)
	}
	dir := t.TempDir()
	stopDev := func() {}
	for _, c := range commands {
		switch line := strings.TrimSpace(c[1]); {
		case strings.HasPrefix(line, "cd "):
			sub := strings.TrimPrefix(line, "cd ")
			dir = filepath.Join(dir, sub)
			for _, f := range files {
				write(t, filepath.Join(dir, strings.TrimPrefix(f[1], sub+"/")), f[2])
			}
		case line == "go mod edit -replace "+module+"=..":
			if from == fromClone {
				shell(t, dir, append(env, "CLONE="+clone), strings.TrimSuffix(line, "..")+`"$CLONE"`)
			}
		case line == "go run . up", line == "go run . dev":
			// Compile first: that may take longer than next waits.
			shell(t, dir, env, "go list -export -deps . >/dev/null")
			var lines <-chan string
			lines, stopDev = background(t, dir, env, fmt.Sprint(line, " --base-port ", port))
			next(t, lines, "go run example.com/") // a command to try, so the cluster serves
		case strings.Contains(line, " node --data "):
			stopDev()
			background(t, dir, env, line+" --timing slow") // clients wait until it serves
		default:
			if out := strings.TrimSpace(shell(t, dir, env, line)); c[2] != "" && out != c[2] {
				t.Errorf("%s: got %q, want %q", line, out, c[2])
			}
		}
	}
}

// movePorts returns a text whose addresses begin at port instead of 7420.
func movePorts(text string, port int) string {
	return address.ReplaceAllStringFunc(text, func(addr string) string {
		n, _ := strconv.Atoi(addr[len(addr)-4:]) // the pattern allows only digits
		return fmt.Sprint("127.0.0.1:", n-7420+port)
	})
}

// background runs a command until stop is called or the test ends, and returns its output.
func background(t *testing.T, dir string, env []string, line string) (lines <-chan string,
	stop func()) {
	args := strings.Fields(line)
	c := exec.Command(args[0], args[1:]...)
	c.Dir, c.Env, c.Stderr = dir, append(os.Environ(), env...), t.Output()
	lines = start(t, c)
	stop = sync.OnceFunc(func() {
		_ = c.Process.Signal(syscall.SIGTERM) // the page may have killed it
		next(t, lines, "")
		_ = c.Wait() // a signal has ended it
	})
	t.Cleanup(stop)
	return lines, stop
}

// shell runs a command line and returns its standard output.
func shell(t *testing.T, dir string, env []string, line string) string {
	t.Helper()
	c := exec.Command("sh", "-c", line)
	c.Dir, c.Env = dir, append(os.Environ(), env...)
	var stderr strings.Builder
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", line, err, out, stderr.String())
	}
	return string(out)
}

func read(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
