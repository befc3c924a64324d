package workers

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/movecmd"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/cmd/internal/storecmd"
	"github.com/ringfence/ringfence/cmd/workers/wrangler"
	"github.com/ringfence/ringfence/node/deploy"
)

func init() {
	hook.Workers = linked{}
	storecmd.Register()
	movecmd.Register()
}

type linked struct{}

func readProject(which hook.Project) (*wrangler.Project, error) {
	return readWith(makeReadOptions(which), which)
}

func readWith(o wrangler.Options, which hook.Project) (*wrangler.Project, error) {
	if which.Preview == "" {
		return wrangler.Read(o)
	}

	entry := makeReadOptions(*cmp.Or(which.Entry, &which))
	o.Deploys, entry.Deploys = true, true // all commands must see the stores that deploy binds
	return wrangler.ReadPreview(o, entry, which.Preview)
}

func makeReadOptions(which hook.Project) wrangler.Options {
	return wrangler.Options{Dir: which.Dir, Config: which.Config, Env: which.Env, Dev: which.Dev,
		Data: which.Data, Output: which.Output, Auxiliary: which.Auxiliary, Deployed: which.Deployed}
}

func (linked) Name(which hook.Project) (string, error) {
	p, err := readProject(which)
	return p.Name, err
}

func (linked) ReadOutline(which hook.Project) (*hook.Outline, error) {
	p, err := readProject(which)
	if err != nil {
		return nil, err
	}
	return (*hook.Outline)(p.Outline()), nil
}

func (linked) Build(ctx context.Context, which hook.Project,
	last *hook.Built) (*hook.Built, error) {
	if last == nil {
		last = &hook.Built{Cache: &wrangler.Cache{}}
	}
	b := &hook.Built{CommandState: last.CommandState, CommandErr: last.CommandErr,
		Cache: last.Cache}
	o := makeReadOptions(which)
	o.Deploys = !which.Dev
	p, err := readWith(o, which)
	if err == nil {
		b.Outline = (*hook.Outline)(p.Outline())
		p.Engine = chooseEngine(which, p.Name)
		b.Upload, err = build(ctx, p, which.Dev, b)
	}
	l := loader{which.NodeJS}
	if err == nil && b.Upload.Engine == program.V8 {
		b.SelectsV8, b.NoV8 = p.Engine == "", linked{}.CheckNodeJS(which.NodeJS)
	}
	switch {
	case err != nil:
	case which.Dev:
		b.Load = func(ctx context.Context) []binding.Lack {
			exports, _ := l.try(ctx, b.Upload, b.Secrets, which.Output) // the node has loaded it
			return wrangler.UncalledHandlers(exports)
		}
	case b.NoV8 != nil: // the members load the code, and check its classes
		b.CheckSecrets = func(context.Context) []string { return nil }
	default:
		exports := l.loadForDeploy(ctx, p, b)
		if b.LoadErr == nil {
			b.Upload.Exports = exports
			p.Warnings = append(p.Warnings, listUnhandledTriggers(b.Upload.External, exports)...)
		}
		p.Lacks = append(p.Lacks, wrangler.UncalledHandlers(exports)...)
	}
	b.FindUnsupported = func(ctx context.Context) ([]hook.Use, error) {
		if b.NoV8 != nil {
			return nil, nil
		}
		return l.findUnsupported(ctx, p, b.Upload)
	}
	b.Warnings = p.Warnings
	b.Lacks = p.Lacks
	b.Files = p.Files
	b.Trees = p.Trees
	return b, err
}

// chooseEngine leaves the choice to the bundler for a Worker that merely has QuickJS so far.
func chooseEngine(which hook.Project, worker string) program.Engine {
	if t := which.Deployed; which.Engine == "" && t != nil && t.FindEngine(worker) == program.V8 {
		return program.V8
	}
	return which.Engine
}

func (linked) CheckNodeJS(path string) error {
	rt := js.New(js.Config{NodeJS: path, Logger: slog.New(slog.DiscardHandler)})
	defer rt.Close()
	_, err := rt.FindV8()
	return err
}

func build(ctx context.Context, p *wrangler.Project, dev bool,
	b *hook.Built) (u *deploy.Upload, err error) {
	if state := p.CommandState(); state != b.CommandState {
		b.CommandState, b.CommandErr = state, p.RunCommand(ctx)
	}
	if b.CommandErr != nil {
		return nil, b.CommandErr
	}
	if dev {
		p.Cache, _ = b.Cache.(*wrangler.Cache)
		if b.Secrets, err = p.Secrets(); err != nil {
			return nil, err
		}
	}
	return p.Bundle()
}

func (l loader) findUnsupported(ctx context.Context, p *wrangler.Project,
	u *deploy.Upload) (all []hook.Use, _ error) {
	if u == nil {
		return nil, nil
	}
	uses, err := p.FindUnsupported(func(code []byte) error {
		probe := *u
		probe.Code, probe.Map = code, nil
		_, err := l.try(ctx, &probe, nil, nil)
		return err
	})
	for _, use := range uses {
		all = append(all, hook.Use(use))
	}
	return all, err
}

// loader loads code outside a cluster, in the engine of its Upload.
type loader struct{ nodeJS string }

// try loads the code once. If out is not nil, it gets what the code logs.
func (l loader) try(ctx context.Context, u *deploy.Upload, secrets map[string]string,
	out io.Writer) (program.Exports, error) {
	rt := js.New(js.Config{Logger: slog.New(loadLog{slog.DiscardHandler, out}), NodeJS: l.nodeJS})
	defer rt.Close()
	trial := u.Trial()
	trial.Secrets = secrets
	return rt.Load(ctx, trial)
}

// loadLog prints what code logs at its top level. Those lines belong to no event, so no tail has
// them. The node's own log has the warnings and errors.
type loadLog struct {
	slog.Handler
	out io.Writer
}

func (l loadLog) Enabled(_ context.Context, level slog.Level) bool {
	return l.out != nil && level < slog.LevelWarn
}

func (l loadLog) Handle(_ context.Context, r slog.Record) error {
	_, err := fmt.Fprintln(l.out, r.Message)
	return err
}
