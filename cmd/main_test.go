package cmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/disktest"
	"github.com/ringfence/ringfence/cmd/internal/local"
)

// The tests run the commands as processes. The test binary, started with this variable, is a user's
// own program: it has one class of its own besides those that Main adds.
const asProgram = "RINGFENCE_TEST_AS_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		disktest.FakeFreeSpace()
		App{
			Classes: append(append(saleClasses(), tripClasses()...),
				actor.Define("Stuck", newStuck), actor.Define("Relay", newRelay),
				actor.Define("Diary", newDiary), actor.Define("Sheet", newSheet),
				actor.Define("Several", newSeveral), actor.Define("Books", newBooks)),
			Web:          newFront,
			Authenticate: knowUser,
		}.Main()
	}
	// Tests with a cluster of their own mostly wait for it, so more run at once than there are
	// processors. The command line can still set -parallel.
	_ = flag.Set("test.parallel", "4")
	code := m.Run()
	if err := sharedCluster.stop(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// Stuck has a method that runs longer than any caller in these tests waits.
type Stuck struct{}

func newStuck(context.Context, *actor.State) (*Stuck, error) { return &Stuck{}, nil }

func (*Stuck) Wait(context.Context) error {
	<-time.After(20 * time.Second)
	return nil
}

// program returns the command with the given arguments, ready to start.
func program(ctx context.Context, args ...string) *exec.Cmd {
	exe, err := os.Executable()
	if err != nil {
		panic(err)
	}
	c := exec.CommandContext(ctx, exe, args...)
	c.Env = append(os.Environ(), asProgram+"=1")
	local.BindToParent(c)
	return c
}

// outcome is the result of a command.
type outcome struct {
	code             int
	stdout, stderr   string
	commandLineAsRun string
	took             time.Duration
}

func runProgram(t *testing.T, args ...string) outcome {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	c := program(ctx, args...)
	var stdout, stderr bytes.Buffer
	c.Stdout, c.Stderr = &stdout, &stderr
	began := time.Now()
	err := c.Run()
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		t.Fatalf("%q: %v", args, err)
	}
	if ctx.Err() != nil {
		t.Fatalf("%q did not end within 3 minutes; stderr: %s", args, stderr.String())
	}
	return outcome{
		c.ProcessState.ExitCode(),
		stdout.String(),
		stderr.String(),
		strings.Join(args, " "),
		time.Since(began),
	}
}

// want checks the exit code, that stderr is empty or one line of ours, and that stderr contains all
// the given texts.
func (o outcome) want(t *testing.T, code int, texts ...string) {
	t.Helper()
	if o.code != code {
		t.Errorf("%s: exit code %d, want %d; stderr: %s", o.commandLineAsRun, o.code, code,
			o.stderr)
	}
	if code != 0 {
		if o.stdout != "" {
			t.Errorf("%s: an error, and yet on stdout: %s", o.commandLineAsRun, o.stdout)
		}
		line := o.stderr
		if o.took >= progressPause { // on a busy machine, lines of progress may come first
			line = line[max(0, strings.Index("\n"+line, "\nringfence: ")):]
		}
		if strings.Count(line, "\n") != 1 || !strings.HasPrefix(line, "ringfence: ") {
			t.Errorf("%s: want one line that begins with ringfence:, got\n%s", o.commandLineAsRun,
				o.stderr)
		}
	}
	for _, text := range texts {
		if !strings.Contains(o.stderr, text) {
			t.Errorf("%s: want %q in: %s", o.commandLineAsRun, text, o.stderr)
		}
	}
}

// result decodes stdout.
func (o outcome) result(t *testing.T, into any) {
	t.Helper()
	o.want(t, 0)
	if err := json.Unmarshal([]byte(o.stdout), into); err != nil {
		t.Fatalf("%s: stdout is not JSON: %v\n%s%s", o.commandLineAsRun, err, o.stdout, o.stderr)
	}
}

// cluster is a running `up` command.
type cluster struct {
	cmd    *exec.Cmd
	out    *lines
	err    *lines
	ended  chan struct{}
	exit   error
	cancel context.CancelFunc

	pids    []int
	servers []string
	gossip  []string
	dir     string // of node 1
	calls   []string
	named   int // number of objects named by unused
}

// startUp runs `up`, on free ports unless told otherwise, and reads what it prints once it serves.
func startUp(args ...string) (*cluster, error) {
	ctx, cancel := context.WithCancel(context.Background())
	c := &cluster{
		cmd:    program(ctx, append([]string{"up", "--base-port", "0"}, args...)...),
		out:    newLines(),
		err:    newLines(),
		ended:  make(chan struct{}),
		cancel: cancel,
	}
	c.cmd.Stdout, c.cmd.Stderr = c.out, c.err
	if err := c.cmd.Start(); err != nil {
		cancel()
		return nil, err
	}
	go func() {
		c.exit = c.cmd.Wait()
		close(c.ended)
	}()
	deadline := time.NewTimer(60 * time.Second)
	defer deadline.Stop()
	if !c.out.wait(deadline.C, c.ended, " status") {
		c.cmd.Process.Kill()
		<-c.ended
		cancel()
		return nil, fmt.Errorf("up does not serve; stdout:\n%s\nstderr:\n%s", c.out, c.err)
	}
	c.read()
	return c, nil
}

// read parses the table and the example lines.
func (c *cluster) read() {
	for line := range strings.Lines(c.out.String()) {
		f := strings.Fields(line)
		if isRow(line) {
			var pid int
			fmt.Sscan(f[4], &pid)
			c.pids, c.servers, c.gossip = append(c.pids, pid), append(c.servers, f[2]),
				append(c.gossip, f[3])
			if c.dir == "" {
				c.dir = f[5]
			}
		}
		if strings.HasPrefix(line, "  ") {
			c.calls = append(c.calls, strings.TrimSpace(line))
		}
	}
}

// isRow reports whether a line belongs to the table: those begin with a node's number.
func isRow(line string) bool { return line[0] >= '1' && line[0] <= '9' }

// unused returns the name of an object that no test has called, even if tests run more than once.
func (c *cluster) unused(class string) string {
	c.named++
	return fmt.Sprintf("%s/unused-%d", class, c.named)
}

func (c *cluster) server() string { return strings.Join(c.servers, ",") }

// stop ends the cluster as Ctrl-C does.
func (c *cluster) stop() error {
	defer c.cancel()
	if err := c.cmd.Process.Signal(os.Interrupt); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	select {
	case <-c.ended:
	case <-time.After(60 * time.Second):
		c.cmd.Process.Kill()
		return fmt.Errorf("up did not stop; stderr:\n%s", c.err)
	}
	if c.exit != nil {
		return fmt.Errorf("up ended with %w; stderr:\n%s", c.exit, c.err)
	}
	return nil
}

// shared is one cluster for all tests that do no harm to it. Its timing is slow: with the default
// one, an owner loses its lease when a busy machine stops it for 400 ms.
type shared struct {
	once sync.Once
	c    *cluster
	err  error
}

var sharedCluster shared

func (s *shared) get(t *testing.T) *cluster {
	t.Helper()
	s.once.Do(func() { s.c, s.err = startUp("--timing", "slow") })
	if s.err != nil {
		t.Fatal(s.err)
	}
	return s.c
}

func (s *shared) stop() error {
	if s.c == nil {
		return nil
	}
	return s.c.stop()
}

// lines collects output and signals when a text has arrived.
type lines struct {
	mu   sync.Mutex
	buf  bytes.Buffer
	more chan struct{} // closed and replaced at every write
}

func newLines() *lines { return &lines{more: make(chan struct{})} }

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.buf.Write(p)
	close(l.more)
	l.more = make(chan struct{})
	return len(p), nil
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

// wait waits for a whole line with the text.
func (l *lines) wait(deadline <-chan time.Time, ended <-chan struct{}, text string) bool {
	for {
		l.mu.Lock()
		more, s := l.more, l.buf.String()
		l.mu.Unlock()
		if _, after, ok := strings.Cut(s, text); ok && strings.Contains(after, "\n") {
			return true
		}
		select {
		case <-more:
		case <-deadline:
			return false
		case <-ended:
			return false
		}
	}
}
