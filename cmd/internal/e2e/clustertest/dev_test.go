package clustertest

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const visitorsSource = `package main

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd"
)

type Visitors struct{ s *actor.State }

func newVisitors(_ context.Context, s *actor.State) (*Visitors, error) { return &Visitors{s}, nil }

func (v *Visitors) Come(ctx context.Context) (int, error) {
	n, _, err := actor.Get[int](ctx, v.s.Storage(), "n")
	if err != nil {
		return 0, err
	}
	v.s.Logger().Warn("a visitor", "number", n+STEP)
	v.s.Logger().Debug("the door")
	return n + STEP, v.s.Storage().Put(ctx, "n", n+STEP)
}

func main() { cmd.Main(actor.Define("Visitors", newVisitors)) }
`

// visitors writes a program whose objects count in steps. It is a module of its own, in a workspace
// with this checkout, so that all but its main package is already compiled.
func visitors(t *testing.T, dir, step string) {
	t.Helper()
	checkout, err := filepath.Abs("../../../..")
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"go.mod":  "module example.com/visitors\n\ngo 1.26.0\n",
		"go.work": "go 1.26.0\n\nuse (\n\t.\n\t" + checkout + "\n)\n",
		"main.go": strings.ReplaceAll(visitorsSource, "STEP", step),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// devRun is a running `dev`.
type devRun struct {
	*cmdtest.Process
	t      *testing.T
	server string
}

var atServer = regexp.MustCompile(`--server (\S+)`)

// startDev runs `dev` in a directory, on free ports, until it serves.
func startDev(t *testing.T, dir string, args ...string) *devRun {
	t.Helper()
	c := cmdtest.Command(t.Context(), append([]string{"dev", "--base-port", "0"}, args...)...)
	c.Dir = dir
	d := &devRun{Process: cmdtest.Start(t, c, nil), t: t}
	d.wait("tarted in ")
	d.server = atServer.FindStringSubmatch(d.Out.String())[1]
	return d
}

// wait waits until `dev` has printed a text.
func (d *devRun) wait(text string) {
	d.t.Helper()
	d.AwaitLine(d.t, text)
}

func (d *devRun) call(args ...string) cmdtest.Outcome {
	d.t.Helper()
	return cmdtest.Run(d.t, append([]string{"call", "--server", d.server}, args...)...)
}

// stop ends it as Ctrl-C does.
func (d *devRun) stop() {
	d.t.Helper()
	d.Interrupt(d.t)
}

// TestDev changes a program while it runs. Objects keep their state, and while the program cannot
// be built, the old one serves.
func TestDev(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	dir := t.TempDir()
	visitors(t, dir, "1")
	d := startDev(t, dir)
	var n int
	d.call("Visitors/a", "Come").Decode(t, &n)
	if n != 1 {
		t.Errorf("the first visitor is number %d", n)
	}
	d.wait("Visitors/a Come ok")
	d.wait("a visitor")
	d.wait("debug: the door")

	visitors(t, dir, "+")
	d.wait("The old program keeps running")
	d.call("Visitors/a", "Come").Decode(t, &n)
	if n != 2 {
		t.Errorf("with a program that cannot be built: %d, want 2", n)
	}

	visitors(t, dir, "100")
	d.wait("Built and started again in")
	d.call("Visitors/a", "Come").Decode(t, &n)
	if n != 102 {
		t.Errorf("the new program adds 100 to what the old one stored: %d, want 102", n)
	}
	if b, err := os.ReadFile(filepath.Join(dir, ".ringfence", ".gitignore")); string(b) != "*\n" {
		t.Errorf("git does not ignore the data: %q, %v", b, err)
	}
	second := cmdtest.Command(t.Context(), "dev", "--base-port", "0")
	second.Dir = dir
	if out, err := second.CombinedOutput(); err == nil || !strings.Contains(string(out), "--data") {
		t.Errorf("a second dev in the directory: %v\n%s", err, out)
	}
	d.stop()
	// A warning, such as that of a changed schema step, is in the node's log and in its event.
	for _, once := range []string{"Building the program.", "number=1\n"} {
		if n := strings.Count(d.Out.String(), once); n != 1 {
			t.Errorf("%q is printed %d times:\n%s", once, n, d.Out)
		}
	}
}

// TestDevStock: without a program in the directory, the stock classes run, and nothing is built.
func TestDevStock(t *testing.T) {
	slowtest.Only(t)
	dir := t.TempDir()
	t.Setenv("PATH", "")
	for want := 1; want <= 2; want++ {
		d := startDev(t, dir, "--json")
		if !strings.Contains(d.Out.String(), "Console: http://127.0.0.1:") {
			t.Errorf("where is the console?\n%s", d.Out)
		}
		var n int
		d.call("Counter/a", "Increment", "1").Decode(t, &n)
		if n != want {
			t.Errorf("got %d, want %d", n, want)
		}
		d.stop()
	}
}

func TestDevErrors(t *testing.T) {
	dev := func(dir, path string, args ...string) cmdtest.Outcome {
		t.Helper()
		c := cmdtest.Command(t.Context(), append([]string{"dev", "--data", t.TempDir()},
			args...)...)
		var stdout, stderr strings.Builder
		c.Dir, c.Stdout, c.Stderr = dir, &stdout, &stderr
		c.Env = append(c.Env, "PATH="+path)
		_ = c.Run() // want looks at the code
		return cmdtest.Outcome{Code: c.ProcessState.ExitCode(), Stdout: stdout.String(),
			Stderr: stderr.String(), Line: fmt.Sprint("dev ", args)}
	}
	app := t.TempDir()
	visitors(t, app, "1")
	dev(app, "", "--base-port", "0").Want(t, 1, "the go command is not installed",
		"https://go.dev/dl")
	dev(t.TempDir(), "", "--watch", "nowhere").Want(t, 2, "--watch nowhere")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	dev(t.TempDir(), "", "--base-port", port).Want(t, 1, l.Addr().String(), "in use", "--base-port")
}

// TestDevEndsWithItsNode: the node must not outlive a `dev` that is killed.
func TestDevEndsWithItsNode(t *testing.T) {
	d := startDev(t, t.TempDir())
	if err := d.Cmd.Process.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	<-d.Ended
	cmdtest.Eventually(t, "the node has ended", func() bool {
		c, err := net.Dial("tcp", d.server)
		if err == nil {
			c.Close()
		}
		return err != nil
	})
}
