package cmd

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
	"github.com/ringfence/ringfence/transport/client"
)

// App is an application with its own pages on the port for applications.
type App struct {
	Classes []actor.Class
	// Web returns the handler for all paths except /v1/. It runs in each process that has the port,
	// with a client of the cluster. If it is nil, there are no pages.
	Web func(*client.Client) http.Handler
	// Authenticate returns the sender of a request to /v1/, or an error, whose text the caller
	// sees. If it is nil, all calls there are refused, unless the port was started with --web-open.
	// With it, /v1/ serves a class of package actor/stock only if Classes lists it.
	Authenticate func(*http.Request) (actor.Principal, error)
	// Authorize may refuse any request that is about objects, with an error whose text the caller
	// sees: calls, reading storage, export, deletion and so on. It runs on the node that owns the
	// object, many times at once. It must answer from memory, because other calls wait meanwhile.
	// If it is nil, nothing is refused.
	Authorize func(context.Context, actor.Access) error
	// NoStock leaves out the classes of package actor/stock and those of the benchmarks. The
	// commands bench and demo need them.
	NoStock bool
	// InternalStock gives the classes of package actor/stock the option actor.Internal, so that
	// not even the application's pages or a custom gateway can call them for a user.
	InternalStock bool
}

// classes returns the classes that the application's nodes run.
func (p App) classes() []actor.Class {
	if p.NoStock {
		return slices.Clone(p.Classes)
	}

	stocked := stock.Classes()
	if p.InternalStock {
		for i, c := range stocked {
			stocked[i] = hosting.ClassOf(c).AsInternal()
		}
	}
	return withStock(p.Classes, stocked)
}

// Main runs the command line with the application and ends the process. If the application has a
// class with the name of a stock class, its own class is used.
func (p App) Main() {
	local.ExitWithParent()
	system.EnableEscapes()
	system.EnsureTempDir()
	ctx := untilFirstSignal()
	name := strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe")
	a := &shell.App{Name: name, Program: shell.Program(p), Classes: p.classes(),
		Out: cli.Terminal{W: os.Stdout}, Err: cli.Terminal{W: os.Stderr}}
	os.Exit(execute(ctx, a, os.Args[1:]))
}

// untilFirstSignal returns a context that ends with a signal to stop. The default handler is
// restored before that, or a second signal could be lost although the stop had visibly begun.
func untilFirstSignal() context.Context {
	signaled, restore := shell.UntilStopped()
	ctx, cancel := context.WithCancelCause(context.Background())
	context.AfterFunc(signaled, func() {
		restore()
		cancel(context.Cause(signaled))
	})
	return ctx
}
