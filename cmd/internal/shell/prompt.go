package shell

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// Confirm asks the user a yes-or-no question. It fails without a terminal. If the answer is no, it
// returns an error with the text declined.
func Confirm(c *cobra.Command, question, declined string) error {
	if f, ok := c.InOrStdin().(*os.File); !ok || !IsTerminal(f) {
		return Usagef(c,
			"this cannot be undone, and there is no terminal to confirm it: pass --yes")
	}
	fmt.Fprintf(c.ErrOrStderr(), "%s [y/N] ", question)
	switch strings.ToLower(ReadAnswer(c)) {
	case "y", "yes":
		return nil
	}
	return errors.New(declined)
}

// CanAsk reports whether a person is there to answer. Some CI systems give their jobs a terminal,
// but they set the variable CI.
func CanAsk(c *cobra.Command) bool {
	in, ok := c.InOrStdin().(*os.File)
	return ok && IsTerminal(in) && IsTerminal(os.Stderr) && os.Getenv("CI") == ""
}

// ReadAnswer returns the next line of the input without its outer spaces. It returns "" when the
// command is interrupted: that catches Ctrl-C, so a plain read would go on waiting.
func ReadAnswer(c *cobra.Command) string {
	typed := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(c.InOrStdin()).ReadString('\n') // EOF ends the line
		typed <- line
	}()
	select {
	case line := <-typed:
		return strings.TrimSpace(line)
	case <-c.Context().Done():
		fmt.Fprintln(c.ErrOrStderr())
		return ""
	}
}

// IsTerminal reports whether f is a terminal.
func IsTerminal(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }
