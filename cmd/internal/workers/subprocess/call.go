package subprocess

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"time"
)

// Func is a function with its limits. In and Out cross as JSON, and an error only as its text.
type Func[In, Out any] struct {
	Name   string // unique in the program
	Run    func(In) (Out, error)
	Time   time.Duration
	Memory int64 // in bytes; a sixteenth of it may be one goroutine's stack
}

// ErrAborted is wrapped by the error of a call whose child has passed a limit or crashed.
var ErrAborted = errors.New("it was aborted")

// result is what a child writes.
type result[Out any] struct {
	Value Out
	Error string
}

// Call runs f in a new child, which has ended when Call returns.
func (f *Func[In, Out]) Call(ctx context.Context, in In) (none Out, _ error) {
	input, err := json.Marshal(in)
	if err != nil {
		return none, err
	}
	limited, cancel := context.WithTimeout(ctx, f.Time)
	defer cancel()
	c := exec.CommandContext(limited, findExecutable(), f.formatArgument())
	c.Args[0] = os.Args[0] // for ps
	var output bytes.Buffer
	var reason firstLine
	c.Stdout, c.Stderr = &output, &reason
	stdin, err := c.StdinPipe() // it stays open: see Serve
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		return none, fmt.Errorf("cannot start a child process: %w", err)
	}
	// A decoder needs one more byte to see the end of a string or number. The write fails only if
	// the child has ended, and Wait says why.
	_, _ = stdin.Write(append(input, '\n'))
	switch err := c.Wait(); {
	case err == nil:
	case ctx.Err() != nil:
		return none, ctx.Err()
	case limited.Err() != nil:
		return none, fmt.Errorf("%w after %v", ErrAborted, f.Time)
	case len(reason.text) > 0:
		return none, fmt.Errorf("%w (%s)", ErrAborted, reason.text)
	default:
		return none, fmt.Errorf("%w (%v)", ErrAborted, err)
	}
	// The result is the last line. The init functions of a program may have printed others.
	var r result[Out]
	last := output.Bytes()[bytes.LastIndexByte(output.Bytes(), '\n')+1:]
	if err := json.Unmarshal(last, &r); err != nil {
		return none, fmt.Errorf("cannot read the result of a child process: %w", err)
	} else if r.Error != "" {
		return none, errors.New(r.Error)
	}
	return r.Value, nil
}

// formatArgument returns the one argument of a child, which tells it what to serve.
func (f *Func[In, Out]) formatArgument() string { return "(subprocess " + f.Name + ")" }

// findExecutable returns the running executable. On Linux that is right even if an upgrade has
// replaced the file.
func findExecutable() string {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe"
	}
	name, _ := os.Executable() // Start fails without one
	return name
}

// firstLine keeps the start of what a child writes to its standard error. A trace follows that.
type firstLine struct {
	text   []byte
	isDone bool
}

func (l *firstLine) Write(p []byte) (int, error) {
	const most = 200
	if !l.isDone {
		line, _, found := bytes.Cut(p, []byte("\n"))
		l.text = append(l.text, line[:min(len(line), most-len(l.text))]...)
		l.isDone = found
	}
	return len(p), nil
}
