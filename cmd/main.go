package cmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/cli"
	"github.com/ringfence/ringfence/cmd/internal/hook"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
)

// Exit codes.
const (
	exitError   = 1
	exitUsage   = 2
	exitUnknown = 3 // a call or a change failed and may have run
)

// Main runs the command line with the given classes. For pages, authentication or authorization,
// use [App].
func Main(classes ...actor.Class) { App{Classes: classes}.Main() }

// untilStopped returns a context that ends with the first signal to stop. A terminal that closes
// sends SIGHUP, which `nohup` makes the process ignore.
func untilStopped() (context.Context, context.CancelFunc) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signal.NotifyContext(context.Background(), signals...)
}

// outliveReaders keeps a long-running command alive when the reader of its output is gone. Go ends
// a process that writes to a closed pipe on stdout or stderr.
func outliveReaders() { signal.Ignore(syscall.SIGPIPE) }

// app is one run of the command line.
type app struct {
	name     string // name of the binary, for usage lines
	front    App
	classes  []actor.Class // classes of the application and of the commands
	out, err io.Writer
	level    string
	workers  hook.Process // nil without --workers
}

func (a *app) run(ctx context.Context, args []string) int {
	root := a.root()
	root.SetArgs(cli.GuardNumbers(root, args))
	root.SetOut(a.out)
	root.SetErr(a.err)
	if c, _, err := root.Find(args); err == nil && c.Name() != "node" { // a node has only its log
		ctx = a.showRetries(ctx)
	}
	err := root.ExecuteContext(ctx)
	if err == nil {
		return 0
	}
	fmt.Fprintf(a.err, "ringfence: %s\n", oneLine(err.Error()))
	return exitCode(err)
}

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:           a.name,
		Short:         "Self-hosted Durable Objects: one binary, replicated with Raft",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          cobra.ArbitraryArgs,

		PersistentPreRunE: a.checkEnvironment,
	}
	root.PersistentFlags().StringVar(
		&a.level, "log-level", "warn", "minimum level to log on stderr: debug, info, warn or error",
	)
	root.SetFlagErrorFunc(explainFlagError)
	a.addVersionFlag(root)
	addGroup(root, "Develop", a.initCommand(), a.devCommand(), a.upCommand(), a.callCommand(),
		a.genCommand(), a.demoCommand())
	addGroup(root, "Deploy Workers", a.deployCommand(), a.rollbackCommand(),
		a.deploymentsCommand(), a.secretCommand(), a.undeployCommand())
	a.addStoreCommands(root)
	addGroup(root, "Run a cluster", a.nodeCommand(), a.gatewayCommand(), a.certCommand(),
		a.leaveCommand(), a.removeCommand())
	addGroup(root, "Monitor and diagnose", a.statusCommand(), a.whereCommand(), a.tailCommand(),
		a.doctorCommand(), a.verifyCommand(), a.benchCommand(), a.probeCommand())
	addGroup(root, "Manage objects", a.objectsCommand(), a.findCommand(), a.inspectCommand(),
		a.storageCommand(), a.sqlCommand(), a.deleteCommand(), a.dropCommand(), a.runsCommand(),
		a.scheduleCommand())
	addGroup(root, "Back up and recover", a.backupCommand(), a.restoreCommand(), a.rewindCommand(),
		a.resumeCommand(), a.exportCommand(), a.importCommand())
	root.AddCommand(a.versionCommand())
	a.addCompletion(root)
	a.addHelp(root)
	cli.LenientFlags(root)
	return root
}

// needCommand runs a command that only has subcommands: it prints the help and returns an error.
func needCommand(c *cobra.Command, args []string) error {
	if len(args) > 0 {
		return usagef(c, "unknown command %q%s", args[0], cli.SuggestCommand(c, args[0]))
	}
	c.SetOut(c.ErrOrStderr())
	if err := c.Help(); err != nil {
		return err
	}
	return usagef(c, "missing command")
}

// explainFlagError turns an error of the flag parser into a usage error.
func explainFlagError(c *cobra.Command, err error) error {
	// In `stauts --json`, the flag is unknown only because the command is, so report the command.
	if args := c.Flags().Args(); c.HasSubCommands() && len(args) > 0 {
		return c.RunE(c, args)
	}
	return describeFlagError(c, err)
}

func describeFlagError(c *cobra.Command, err error) error {
	return usagef(c, "%v%s", cli.FlagError(err), cli.SuggestFlag(c, err))
}

// usageError is a mistake on the command line.
type usageError struct{ text string }

func (e *usageError) Error() string { return e.text }

func usagef(c *cobra.Command, format string, args ...any) error {
	return &usageError{fmt.Sprintf(format, args...) +
		fmt.Sprintf(" (see %s --help)", c.CommandPath())}
}

// between and exactly check the number of arguments, as cobra's functions do, but return usage
// errors that show the usage.
func between(least, most int) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) < least || len(args) > most {
			return usagef(c, "got %s: want %s", plural(len(args), "argument"), c.UseLine())
		}
		return nil
	}
}

func exactly(n int) cobra.PositionalArgs { return between(n, n) }

func exitCode(err error) int {
	if _, ok := errors.AsType[*usageError](err); ok {
		return exitUsage
	}
	if errors.Is(err, ops.ErrMayHaveRun) || errors.Is(err, deploy.ErrInDoubt) {
		return exitUnknown
	}
	if e, ok := errors.AsType[*actor.Error](err); ok && e.Outcome != actor.DidNotRun &&
		e.Outcome != actor.Ran {
		return exitUnknown
	}
	return exitError
}

// oneLine joins the lines of an error with semicolons. A line that ends in a colon introduces the
// next one, so it gets none.
func oneLine(s string) string {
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

func (a *app) logger(c *cobra.Command) (*slog.Logger, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(a.level)); err != nil {
		return nil, usagef(c, "--log-level %s: want debug, info, warn or error", a.level)
	}
	out := a.err
	if under := c.Flag("workers-under"); under != nil && under.Value.String() == "dev" {
		out = unfoldedLog{out}
	}
	return slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: level})), nil
}

// onTerminal reports whether stderr is a terminal, on which a line can be overwritten.
func (a *app) onTerminal() bool {
	st, err := os.Stderr.Stat()
	return err == nil && st.Mode()&os.ModeCharDevice != 0 && a.err == cli.Terminal{W: os.Stderr}
}
