package shell

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
)

// UsageError is a mistake on the command line.
type UsageError struct{ text string }

func (e *UsageError) Error() string { return e.text }

// Usagef returns a usage error that points to the help of c.
func Usagef(c *cobra.Command, format string, args ...any) error {
	return &UsageError{fmt.Sprintf(format, args...) +
		fmt.Sprintf(" (see %s --help)", c.CommandPath())}
}

// Between checks the number of arguments, as cobra's functions do, but returns a usage error that
// shows the usage.
func Between(least, most int) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) < least || len(args) > most {
			return Usagef(c, "got %s: want %s", Plural(len(args), "argument"), c.UseLine())
		}
		return nil
	}
}

// Exactly is Between for one number of arguments.
func Exactly(n int) cobra.PositionalArgs { return Between(n, n) }

// DescribeFlagError turns an error of the flag parser into a usage error with a suggestion.
func DescribeFlagError(c *cobra.Command, err error) error {
	return Usagef(c, "%v%s", cli.FlagError(err), cli.SuggestFlag(c, err))
}

// NeedCommand runs a command that only has subcommands: it prints the help and returns an error.
func NeedCommand(c *cobra.Command, args []string) error {
	if len(args) > 0 {
		return Usagef(c, "unknown command %q%s", args[0], cli.SuggestCommand(c, args[0]))
	}
	c.SetOut(c.ErrOrStderr())
	if err := c.Help(); err != nil {
		return err
	}
	return Usagef(c, "missing command")
}

// Exit codes.
const (
	ExitError   = 1
	ExitUsage   = 2
	ExitUnknown = 3 // a call or a change failed and may have run
	// ExitReplaced is ExitError for a service whose cluster has been replaced. Its unit names it in
	// RestartPreventExitStatus, which could not tell this end from others by ExitError.
	ExitReplaced = 78
)

// ExitCodes describes each exit code for the reference, in Markdown.
var ExitCodes = map[int]string{
	0:         "success",
	ExitError: "an error, described by the last line on standard error",
	ExitUsage: "a usage error",
	ExitUnknown: "a change failed, but **may have taken effect**: a call, a run repair, a store " +
		"write, a deployment, `import`, `delete`, `drop`, `resume`, `rewind`, `schedule run`, " +
		"`leave` or `remove`",
	ExitReplaced: "the node is a systemd service, and its cluster [has been replaced](standby.md)",
}

// ExitCode returns the exit code for a command's error.
func ExitCode(err error) int {
	if _, ok := errors.AsType[*UsageError](err); ok {
		return ExitUsage
	}
	if errors.Is(err, node.ErrReplaced) && system.IsService() {
		return ExitReplaced
	}
	if errors.Is(err, ops.ErrMayHaveRun) || errors.Is(err, deploy.ErrInDoubt) {
		return ExitUnknown
	}
	if e, ok := errors.AsType[*actor.Error](err); ok && e.Outcome != actor.DidNotRun &&
		e.Outcome != actor.Ran {
		return ExitUnknown
	}
	return ExitError
}

// OneLine joins the lines of an error with semicolons. A line that ends in a colon introduces the
// next one, so it gets none.
func OneLine(s string) string {
	var b strings.Builder
	for _, line := range strings.FieldsFunc(s, func(r rune) bool {
		return r == '\n' || r == '\r'
	}) {
		line = strings.TrimSpace(line)
		switch {
		case line == "" || b.Len() == 0:
		case strings.HasSuffix(b.String(), ":"):
			b.WriteByte(' ')
		default:
			b.WriteString("; ")
		}
		b.WriteString(line)
	}
	return b.String()
}
