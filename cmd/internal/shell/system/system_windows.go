package system

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"

	"golang.org/x/sys/windows"
)

// CheckServer returns an error if this system cannot run a command that starts a node or a gateway,
// or that opens a data directory.
func CheckServer(command string) error {
	return fmt.Errorf("cannot run %s on Windows: it needs WSL; "+
		"install that with `wsl --install`, and run the Linux binary there", command)
}

// ShellCommand returns a command that gives a line to the shell.
func ShellCommand(ctx context.Context, line string) *exec.Cmd {
	shell := cmp.Or(os.Getenv("ComSpec"), "cmd.exe")
	c := exec.CommandContext(ctx, shell)
	// Go would escape the line's quotation marks with backslashes, which cmd.exe does not know.
	c.SysProcAttr = &syscall.SysProcAttr{
		CmdLine: syscall.EscapeArg(shell) + ` /d /s /c "` + line + `"`}
	return c
}

// RunTree runs a ShellCommand. If its context ends first, the shell's children are killed with it,
// apart from one that it has started in the instant before it joins the job.
func RunTree(c *exec.Cmd) error {
	job, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return os.NewSyscallError("CreateJobObject", err)
	}
	defer windows.CloseHandle(job)
	c.Cancel = func() error {
		err := c.Process.Kill() // it may not have joined yet
		_ = windows.TerminateJobObject(job, 1)
		return err
	}
	if err := c.Start(); err != nil {
		return err
	}
	// These fail if the shell has already ended.
	_ = c.Process.WithHandle(func(shell uintptr) {
		_ = windows.AssignProcessToJobObject(job, windows.Handle(shell))
	})
	return c.Wait()
}

var plainWord = regexp.MustCompile(`^[\w./\\:-]+$`)

// QuoteWord returns a word in a form that can be pasted into a shell.
func QuoteWord(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return `"` + strings.ReplaceAll(word, `"`, `""`) + `"`
}

// EnableEscapes makes a terminal on stderr obey the codes that erase a line.
func EnableEscapes() {
	var mode uint32
	if windows.GetConsoleMode(windows.Stderr, &mode) == nil {
		// This fails only before Windows 10, where Go does not run.
		_ = windows.SetConsoleMode(windows.Stderr, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING)
	}
}
