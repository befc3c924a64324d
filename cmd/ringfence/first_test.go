//go:build slow

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/ringfence/ringfence/transport/freeport"
)

const module = "github.com/ringfence/ringfence"

// TestFirstProgram runs the first program of the README as it is printed there, but without `go
// get`, which would need the module files of all indirect dependencies. The program gets the
// versions of this checkout.
func TestFirstProgram(t *testing.T) {
	firstProgram(t, nil, func(dir string) {
		checkout, err := filepath.Abs("../..")
		if err != nil {
			t.Fatal(err)
		}
		mod := strings.Replace(read(t, "../../go.mod"), "module "+module, "module example.com/shop",
			1)
		mod += "tool " + module + "/cmd/ringfence\nrequire " + module +
			" v0.0.0\nreplace " + module + " => " + checkout + "\n"
		write(t, filepath.Join(dir, "go.mod"), mod)
		write(t, filepath.Join(dir, "go.sum"), read(t, "../../go.sum"))
	})
}

// TestFirstProgramInstalled runs all lines, including `go get`: first from a git URL, and then from
// the zip file that go has made of it, as a proxy would serve it. All other modules come from this
// machine's cache. It takes minutes if nothing is compiled yet.
func TestFirstProgramInstalled(t *testing.T) {
	// Also gets module files that a build does not need.
	for _, args := range []string{"mod download", "list -m all"} {
		shell(t, "../..", nil, "go "+args)
	}
	machine := "file://" + strings.TrimSpace(shell(t, ".", nil, "go env GOMODCACHE")) +
		"/cache/download"
	repo := filepath.Join(t.TempDir(), "ringfence.git")
	// Each run needs a new version, because go never fetches one twice.
	shell(t, "../..", []string{"GIT_DIR=" + repo, "GIT_WORK_TREE=."},
		"git init -q && git add -A && git -c user.name=t -c user.email=t@example.com commit -qm t && git tag v0.0.$(date +%s)")
	// The directory is always the same, so that the next run can use what this one compiled.
	cache, err := filepath.Abs("../../.cache/modules")
	if err != nil {
		t.Fatal(err)
	}
	env := []string{"GOMODCACHE=" + cache, "GOTOOLCHAIN=local", "GOSUMDB=off",
		"GOFLAGS=-modcacherw"}
	forget := func(t *testing.T) {
		shell(t, ".", nil, "rm -rf "+cache+"/github.com/ringfence "+cache+
			"/cache/download/github.com/ringfence "+cache+"/cache/vcs")
	}
	proxy := t.TempDir()
	t.Run("git", func(t *testing.T) {
		forget(t)
		firstProgram(t, append(env, "GOPROXY="+machine, "GOPRIVATE="+module,
			"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+repo+".insteadOf",
			"GIT_CONFIG_VALUE_0=https://"+module), nil)
		shell(t, cache+"/cache/download", nil, "cp -r --parents github.com/ringfence "+proxy)
	})
	t.Run("zip", func(t *testing.T) {
		forget(t)
		firstProgram(t, append(env, "GOPROXY=file://"+proxy+","+machine), nil)
	})
}

var (
	codeBlock = regexp.MustCompile("(?s)`([a-z_]+\\.go)`[^`]*```go\n(.*?)```")
	command   = regexp.MustCompile(`(?m)^    (go [^#\n]*)(?:# prints (.*))?$`)
)

// firstProgram writes the README's files into an empty directory and runs its commands there, in
// their order. If get is not nil, it replaces `go get`.
func firstProgram(t *testing.T, env []string, get func(dir string)) {
	_, section, _ := strings.Cut(read(t, "../../README.md"), "\n## A first program\n")
	section, _, _ = strings.Cut(section, "\n## ")
	dir := t.TempDir()
	files := codeBlock.FindAllStringSubmatch(section, -1)
	for _, f := range files {
		write(t, filepath.Join(dir, f[1]), f[2])
	}
	commands := command.FindAllStringSubmatch(section, -1)
	if len(files) != 2 || len(commands) != 7 {
		t.Fatalf("the README has %d files and %d commands: want 2 and 7", len(files), len(commands))
	}
	port, err := freeport.Run(30)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range commands {
		line := strings.TrimSpace(c[1])
		switch {
		case get != nil && strings.HasPrefix(line, "go get "):
			get(dir)
		case line == "go run . up":
			// Compile first: that may take longer than startUp waits.
			shell(t, dir, env, "go list -export -deps . >/dev/null")
			startUp(t, exec.Command("go", "run", ".", "up"), "go run example.com/shop", dir, env,
				port)
		default:
			if strings.HasPrefix(line, "go run . ") { // other programs may use the usual ports
				line += " --server 127.0.0.1:" + strconv.Itoa(port)
			}
			if out := strings.TrimSpace(shell(t, dir, env, line)); c[2] != "" && out != c[2] {
				t.Errorf("%s: got %q, want %q", line, out, c[2])
			}
		}
	}
}

// startUp runs `up` until the end of the test. It returns when the
// cluster serves at port. self is how the program names itself.
func startUp(t *testing.T, up *exec.Cmd, self, dir string, env []string, port int) {
	up.Args = append(up.Args, "--base-port", strconv.Itoa(port))
	up.Dir, up.Env, up.Stderr = dir, append(os.Environ(), env...), t.Output()
	lines := start(t, up)
	t.Cleanup(func() {
		if err := up.Process.Signal(syscall.SIGTERM); err != nil {
			t.Error(err)
		}
		next(t, lines, "")
		_ = up.Wait() // a signal has ended it
	})
	next(t, lines, "From another terminal:")
	next(t, lines, self+" status")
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
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
