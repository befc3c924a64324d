package sandbox

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"

	"github.com/ringfence/ringfence/actor/workers/js/internal/process"
)

// Start starts a child that calls Main with that name, and waits until it has tried to confine
// itself. If it has failed in that, unconfined has the cause and the remedy, and the child runs.
func Start(name string) (p *process.Child, unconfined, err error) {
	path, err := findProgram()
	if err == nil {
		// The node's environment may have keys.
		cmd := &exec.Cmd{Path: path, Args: []string{name}, Dir: "/", Env: []string{}}
		p, err = process.StartGuarded(cmd, []byte{0})
	}
	if err != nil {
		return nil, nil, fmt.Errorf("cannot start a sandbox: %w", err)
	}

	report, err := readReport(p)
	if err != nil {
		p.Close()
		return nil, nil, fmt.Errorf("cannot start a sandbox: %w; it is this program without "+
			"arguments or environment, so the program's init functions must tolerate that", err)
	}
	if report != "" {
		unconfined = errors.New("cannot confine loaded code: " + report)
	}
	return p, unconfined, nil
}

// findProgram returns the running program. On Linux, that works even if an upgrade has replaced
// its file. Another release would not understand the frames or the bytecode.
func findProgram() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil
	}
	return os.Executable()
}

// readReport reads the child's first line. No code has run there yet, so it is trusted.
func readReport(p *process.Child) (string, error) {
	var line []byte
	piece := make([]byte, 512)
	for p.Waited() < process.StartTime {
		n, err := p.Read(piece)
		if err != nil {
			return "", err
		}
		line = append(line, piece[:n]...)
		if text, ok := bytes.CutSuffix(line, []byte{0}); ok {
			return string(text), nil
		}
	}
	return "", errors.New("its process does not answer")
}

// Main returns at once, unless Start has started this process with that name. Then it confines the
// process, calls serve with the link to the node, and exits with serve's error.
//
// Call it from an init function, so that each program that can start a child can also be one.
func Main(name string, serve func(link io.ReadWriter) error) {
	if len(os.Args) != 1 || os.Args[0] != name {
		return
	}
	runtime.GOMAXPROCS(1)

	// The node first sets what it could not set in a confined process.
	_, err := io.ReadFull(os.Stdin, make([]byte, 1))
	link := openLink()
	report := ""
	if err == nil {
		if cause := confine(name); cause != nil {
			report = cause.Error()
		}
		_, err = link.Write(append([]byte(report), 0))
	}
	if err == nil {
		err = serve(link)
	}
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

// linkDescriptor is the child's end of process.Child.
const linkDescriptor = 3
