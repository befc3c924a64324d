package cmdtest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/disktest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// ProgramEnv is the variable with which the test binary acts as the program.
const ProgramEnv = "RINGFENCE_TEST_AS_PROGRAM"

// isProgram says that the test binary can act as the program.
var isProgram bool

// Command returns the command with the given arguments, ready to start.
func Command(ctx context.Context, args ...string) *exec.Cmd {
	if !isProgram { // the child would run the tests, and start a child of its own
		panic("cannot run a command: TestMain does not call BecomeProgram")
	}
	exe, err := os.Executable()
	if err != nil {
		panic(err)
	}
	c := exec.CommandContext(ctx, exe, args...)
	c.Env = append(os.Environ(), ProgramEnv+"=1")
	local.BindToParent(c)
	return c
}

// Outcome is the result of a command.
type Outcome struct {
	Code           int
	Stdout, Stderr string
	Line           string
	Took           time.Duration
}

// Want checks the exit code, that stderr is empty or one line of ours, and that stderr contains all
// the given texts.
func (o Outcome) Want(t *testing.T, code int, texts ...string) {
	t.Helper()
	if o.Code != code {
		t.Errorf("%s: exit code %d, want %d; stderr: %s", o.Line, o.Code, code,
			o.Stderr)
	}
	if code != 0 {
		if o.Stdout != "" {
			t.Errorf("%s: an error, and yet on stdout: %s", o.Line, o.Stdout)
		}
		line := o.Stderr
		if o.Took >= shell.ProgressPause { // on a busy machine, lines of progress may come first
			line = line[max(0, strings.Index("\n"+line, "\nringfence: ")):]
		}
		if strings.Count(line, "\n") != 1 || !strings.HasPrefix(line, "ringfence: ") {
			t.Errorf("%s: want one line that begins with ringfence:, got\n%s", o.Line,
				o.Stderr)
		}
	}
	for _, text := range texts {
		if !strings.Contains(o.Stderr, text) {
			t.Errorf("%s: want %q in: %s", o.Line, text, o.Stderr)
		}
	}
}

// Decode decodes stdout.
func (o Outcome) Decode(t *testing.T, into any) {
	t.Helper()
	o.Want(t, 0)
	if err := json.Unmarshal([]byte(o.Stdout), into); err != nil {
		t.Fatalf("%s: stdout is not JSON: %v\n%s%s", o.Line, err, o.Stdout, o.Stderr)
	}
}

// Run runs a command of the test program to its end.
func Run(t *testing.T, args ...string) Outcome {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	c := Command(ctx, args...)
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
	return Outcome{
		c.ProcessState.ExitCode(),
		stdout.String(),
		stderr.String(),
		strings.Join(args, " "),
		time.Since(began),
	}
}

// BecomeProgram reports whether the test binary was started as the program, and prepares for that.
// TestMain must then call cmd.Main.
func BecomeProgram() bool {
	isProgram = true
	if os.Getenv(ProgramEnv) == "" {
		return false
	}
	disktest.FakeFreeSpace()
	return true
}
