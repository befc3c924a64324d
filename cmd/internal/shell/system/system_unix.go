//go:build unix

package system

import (
	"context"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
)

// CheckServer returns an error if this system cannot run a command that starts a node or a gateway,
// or that opens a data directory.
func CheckServer(command string) error { return nil }

// ShellCommand returns a command that gives a line to the shell.
func ShellCommand(ctx context.Context, line string) *exec.Cmd {
	return exec.CommandContext(ctx, "/bin/sh", "-c", line)
}

// RunTree runs a ShellCommand. If its context ends first, the shell's children are killed with it.
func RunTree(c *exec.Cmd) error {
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGKILL) }
	return c.Run()
}

var plainWord = regexp.MustCompile(`^[\w./@-]+$`)

// QuoteWord returns a word in a form that can be pasted into a shell.
func QuoteWord(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// EnableEscapes makes a terminal on stderr obey the codes that erase a line.
func EnableEscapes() {}
