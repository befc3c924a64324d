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
	in := c.InOrStdin()
	if f, ok := in.(*os.File); !ok || !IsTerminal(f) {
		return Usagef(c,
			"this cannot be undone, and there is no terminal to confirm it: pass --yes")
	}
	fmt.Fprintf(c.ErrOrStderr(), "%s [y/N] ", question)
	answer, _ := bufio.NewReader(in).ReadString('\n') // EOF means no
	switch strings.ToLower(strings.TrimSpace(answer)) {
	case "y", "yes":
		return nil
	}
	return errors.New(declined)
}

// IsTerminal reports whether f is a terminal.
func IsTerminal(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }
