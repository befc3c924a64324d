//go:build slow

package main

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A machine is a user's empty home directory outside the checkout, with dist/ and without Go.
type machine struct {
	*testing.T
	home string
	env  []string
}

// newMachine returns a machine whose PATH has only sh and the given tools.
func newMachine(t *testing.T, tools ...string) *machine {
	if _, err := os.Stat(dist + "/checksums.txt"); err != nil {
		t.Fatalf("%v; run .ci/release/build --host first", err)
	}
	home := t.TempDir()
	m := &machine{T: t, home: home, env: []string{"HOME=" + home, "PATH=" + home + "/bin",
		"npm_config_prefix=" + home, "npm_config_offline=true", "npm_config_update_notifier=false"}}
	built, err := filepath.Abs(dist)
	m.check(err)
	m.check(os.Symlink(built, home+"/dist"))
	m.check(os.Mkdir(home+"/bin", 0o755))
	for _, tool := range append(tools, "sh") {
		path, err := exec.LookPath(tool)
		m.check(err)
		m.check(os.Symlink(path, home+"/bin/"+tool))
	}
	return m
}

func (m *machine) check(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m *machine) readFile(path string) string {
	m.Helper()
	data, err := os.ReadFile(path)
	m.check(err)
	return string(data)
}

func (m *machine) wantText(got string, want ...string) {
	m.Helper()
	for _, text := range want {
		if !strings.Contains(got, text) {
			m.Errorf("want %q in:\n%.2000s", text, got)
		}
	}
}

func (m *machine) prepareScript(script string) *exec.Cmd {
	c := exec.CommandContext(m.Context(), "sh", "-ec", script)
	c.Dir, c.Env = m.home, m.env
	return c
}

// runCommand returns the standard output of a command, which must succeed.
func (m *machine) runCommand(c *exec.Cmd) string {
	m.Helper()
	c.Stderr = m.Output()
	out, err := c.Output()
	if err != nil {
		m.Fatalf("%s: %v\n%s", c, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (m *machine) runScript(script string) string {
	m.Helper()
	return m.runCommand(m.prepareScript(script))
}

// followPage runs a marked part of the installation page, for this machine's CPU.
func (m *machine) followPage(part string) string {
	m.Helper()
	return m.runScript(m.readPart(part))
}

func (m *machine) readPart(part string) string {
	m.Helper()
	_, script, found := strings.Cut(m.readFile(root+"/cmd/docs/install.md"),
		"<!-- test: "+part+" -->")
	if !found {
		m.Fatalf("the page has no part %q", part)
	}
	script, _, _ = strings.Cut(script, "<!-- end -->")
	forCPU := strings.NewReplacer("amd64", runtime.GOARCH, "x64", npmCPU[runtime.GOARCH])
	return forCPU.Replace(script)
}

// startServer starts a command and waits for a line that matches. It returns the pattern's group,
// and a function that sends SIGTERM and expects a clean exit.
func (m *machine) startServer(c *exec.Cmd, pattern string) (found string, stop func()) {
	m.Helper()
	out, err := c.StdoutPipe()
	m.check(err)
	c.Stderr = c.Stdout
	m.check(c.Start())
	running, ended := context.WithCancel(context.Background())
	matches, want := make(chan string, 1), regexp.MustCompile(pattern)
	go func() {
		defer ended()
		for lines := bufio.NewScanner(out); lines.Scan(); {
			m.Log(lines.Text())
			if match := want.FindStringSubmatch(lines.Text()); match != nil && len(matches) == 0 {
				matches <- match[1]
			}
		}
	}()
	m.Cleanup(func() { <-running.Done() }) // the test's context has killed the process by then
	select {
	case found = <-matches:
	case <-running.Done():
		m.Fatalf("%s exited: %v", c, c.Wait())
	case <-time.After(2 * time.Minute):
		m.Fatalf("%s has not printed %s", c, pattern)
	}
	return found, func() {
		m.check(c.Process.Signal(syscall.SIGTERM))
		<-running.Done()
		m.check(c.Wait())
	}
}
