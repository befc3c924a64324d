package shell

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/transport/client"
)

// NewStoreCommands returns d1, kv, r2 and queues. It is nil in a program without Workers, which
// must not link the stores.
var NewStoreCommands func(*App) []*cobra.Command

// NewMoveCommand returns move. It is nil if NewStoreCommands is.
var NewMoveCommand func(*App) *cobra.Command

// Program is what an application adds to the commands. Its fields are those of cmd.App.
type Program struct {
	Classes       []actor.Class
	Web           func(*client.Client) http.Handler
	Authenticate  func(*http.Request) (actor.Principal, error)
	Authorize     func(context.Context, actor.Access) error
	NoStock       bool
	InternalStock bool
}

// App is one run of the command line.
type App struct {
	Name     string // name of the binary, for usage lines
	Program  Program
	Classes  []actor.Class // classes of the application and of the commands
	Out, Err io.Writer
	Level    string
	Workers  hook.Process // nil without --workers

	Serving func() // if not nil, the command node calls it once the node serves
}

func (a *App) Logger(c *cobra.Command) (*slog.Logger, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(a.Level)); err != nil {
		return nil, Usagef(c, "--log-level %s: want debug, info, warn or error", a.Level)
	}
	out := a.Err
	if under := c.Flag("workers-under"); under != nil && under.Value.String() == "dev" {
		out = unfoldedLog{out}
	}
	return slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: level})), nil
}

// OnTerminal reports whether stderr is a terminal, on which a line can be overwritten.
func (a *App) OnTerminal() bool {
	st, err := os.Stderr.Stat()
	return err == nil && st.Mode()&os.ModeCharDevice != 0 && a.Err == cli.Terminal{W: os.Stderr}
}

// BenchNames returns the names of the benchmarks' classes, less those that the program uses itself.
func (a *App) BenchNames() (names []string) {
	for _, c := range bench.Classes() {
		own := func(own actor.Class) bool { return own.Name() == c.Name() }
		if !slices.ContainsFunc(a.Program.Classes, own) {
			names = append(names, c.Name())
		}
	}
	return names
}

// HiddenStock returns the names of the stock classes that the web port does not serve. A program
// with users offers them only the classes that it lists.
func (p Program) HiddenStock() []string {
	if p.Authenticate == nil || p.NoStock {
		return nil
	}
	return StockNames(p.Classes)
}

// StockNames returns the names of the stock classes that withStock has added to these.
func StockNames(own []actor.Class) (names []string) {
	for _, c := range stock.Classes() {
		if !slices.ContainsFunc(own, func(o actor.Class) bool { return o.Name() == c.Name() }) {
			names = append(names, c.Name())
		}
	}
	return names
}
