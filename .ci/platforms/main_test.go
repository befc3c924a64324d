//go:build slow && linux

package platforms

import (
	"context"
	"flag"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

var binaries = flag.String("binaries", "",
	"`directory` with the binaries native, arm64 and ringfence.exe")

// The tests have their own network, so they use the default ports.
const (
	webAddr  = "127.0.0.1:7423"
	patience = 3 * time.Minute
)

// A platform runs one of the binaries in a directory.
type platform struct {
	*testing.T
	dir  string
	argv []string // the emulator, if any, and the binary
	env  []string
}

func newPlatform(t *testing.T, dir, binary string, emulator ...string) platform {
	if *binaries == "" {
		t.Skip("it needs cross-compiled binaries and an emulator; run .ci/run windows arm64")
	}
	return platform{T: t, dir: dir, argv: append(emulator, filepath.Join(*binaries, binary)),
		env: []string{"HOME=" + dir, "PATH=" + os.Getenv("PATH"), "LANG=C.UTF-8"}}
}

func (p platform) check(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p platform) wantText(got string, want ...string) {
	p.Helper()
	for _, text := range want {
		if !strings.Contains(got, text) {
			p.Errorf("want %q in:\n%s", text, got)
		}
	}
}

func (p platform) writeFiles(files map[string]string) {
	p.Helper()
	for name, text := range files {
		file := filepath.Join(p.dir, name)
		p.check(os.MkdirAll(filepath.Dir(file), 0o755))
		p.check(os.WriteFile(file, []byte(text), 0o644))
	}
}

// A process is a command that has started. It is killed when the test ends.
type process struct {
	*exec.Cmd
	mu  sync.Mutex
	out []byte // stdout and stderr
}

func (c *process) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out = append(c.out, b...)
	return len(b), nil
}

func (c *process) readOutput() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return string(c.out)
}

func (c *process) kill() {
	_ = c.Process.Kill() // both fail if it has ended
	_ = c.Wait()
}

func (p platform) start(args ...string) *process {
	p.Helper()
	ctx, cancel := context.WithTimeout(p.Context(), 3*patience)
	c := &process{Cmd: exec.CommandContext(ctx, p.argv[0], append(p.argv[1:], args...)...)}
	c.Dir = p.dir
	c.Env = p.env
	c.Stdout, c.Stderr = c, c
	c.WaitDelay = time.Second
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	p.Cleanup(cancel)
	p.check(c.Start())
	p.Cleanup(func() {
		c.kill()
		if p.Failed() {
			p.Logf("%s:\n%s", c, c.readOutput())
		}
	})
	return c
}

// runWithCode returns the output of a command, which must end with the given code.
func (p platform) runWithCode(code int, args ...string) string {
	p.Helper()
	c := p.start(args...)
	err := c.Wait()
	if c.ProcessState.ExitCode() != code {
		p.Fatalf("%s: %v, want exit code %d", args, err, code)
	}
	return c.readOutput()
}

func (p platform) run(args ...string) string {
	p.Helper()
	return p.runWithCode(0, args...)
}

func (p platform) waitUntil(what string, holds func() bool) {
	p.Helper()
	for began := time.Now(); !holds(); time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > patience {
			p.Fatalf("timed out waiting until %s", what)
		}
	}
}

// startNode starts a cluster of one node on the directory data, and waits until it serves.
func (p platform) startNode(flags ...string) *process {
	p.Helper()
	node := p.start(append([]string{"node", "--data", "data", "--shards", "4", "--replicas", "1",
		"--insecure", "--workers", "--web", webAddr}, flags...)...)
	p.waitUntil("the node is ready", func() bool {
		status, _ := sendRequest("GET", "127.0.0.1:7422/readyz")
		return status == http.StatusOK
	})
	return node
}

// sendRequest returns the status 0 if there is no response.
func sendRequest(method, url string) (status int, body string) {
	request, err := http.NewRequest(method, "http://"+url, nil)
	if err != nil {
		return 0, err.Error()
	}
	request.Close = true
	response, err := (&http.Client{Timeout: patience}).Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(text)
}

func (p platform) wantResponse(method, path, want string) {
	p.Helper()
	if status, body := sendRequest(method, webAddr+path); status != http.StatusOK || body != want {
		p.Errorf("%s %s: got %d %q, want %q", method, path, status, body, want)
	}
}
