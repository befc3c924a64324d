package workers

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/ringfence/ringfence/actor/js"
	"github.com/ringfence/ringfence/cmd/internal/hook"
	"github.com/ringfence/ringfence/cmd/wrangler"
	"github.com/ringfence/ringfence/node/deploy"
)

func init() { hook.Workers = linked{} }

type linked struct{}

func (linked) Name(which hook.Project) (string, error) {
	p, err := wrangler.Read(wrangler.Options(which))
	return p.Name, err
}

func (linked) Build(ctx context.Context, which hook.Project,
	last *hook.Built) (*hook.Built, error) {
	if last == nil {
		last = &hook.Built{}
	}
	b := &hook.Built{CommandState: last.CommandState, CommandErr: last.CommandErr}
	p, err := wrangler.Read(wrangler.Options(which))
	if err == nil {
		b.Upload, err = build(ctx, p, which, b, last.Upload)
	}
	b.Warnings, b.Missing, b.Files, b.Trees = p.Warnings, p.Missing, p.Files, p.Trees
	return b, err
}

func build(ctx context.Context, p *wrangler.Project, which hook.Project, b *hook.Built,
	last *deploy.Upload) (u *deploy.Upload, err error) {
	if state := p.CommandState(); state != b.CommandState {
		b.CommandState, b.CommandErr = state, p.RunCommand(ctx)
	}
	if b.CommandErr != nil {
		return nil, b.CommandErr
	}
	if which.Dev {
		if b.Secrets, err = p.Secrets(); err != nil {
			return nil, err
		}
	}
	if u, err = p.Bundle(); err != nil {
		return nil, err
	}
	if which.Dev && last != nil && bytes.Equal(u.Code, last.Code) {
		u.Exports = last.Exports
	} else if b.LoadErr = try(ctx, u, b.Secrets, which); b.LoadErr != nil && which.Dev {
		return nil, b.LoadErr
	}
	p.CheckExports(u.Exports)
	return u, nil
}

// try loads the code once. If that succeeds, it replaces the bundler's guess of u.Exports.
func try(ctx context.Context, u *deploy.Upload, secrets map[string]string,
	which hook.Project) error {
	log := &loadLog{Handler: slog.DiscardHandler}
	rt := js.New(js.Config{Logger: slog.New(log)})
	defer rt.Close()
	trial := u.Trial()
	if trial.Secrets = secrets; !which.Dev {
		trial.Secrets = map[string]string{}
		for _, name := range u.Required {
			trial.Secrets[name] = "not known before the deployment"
		}
	}
	exports, err := rt.Load(ctx, trial)
	if err != nil {
		return fmt.Errorf("%s%w", log.lines.String(), err)
	}
	if u.Exports = exports; which.Dev && which.Output != nil {
		fmt.Fprint(which.Output, log.lines.String())
	}
	return nil
}

// maxLoadLog bounds a loadLog, because the code may log in a loop.
const maxLoadLog = 64 << 10

// loadLog keeps what code logs at its top level. Those lines belong to no event, so no tail has
// them. The node's own log has the warnings and errors.
type loadLog struct {
	slog.Handler
	lines strings.Builder
}

func (l *loadLog) Enabled(_ context.Context, level slog.Level) bool {
	return level < slog.LevelWarn && l.lines.Len() < maxLoadLog
}

func (l *loadLog) Handle(_ context.Context, r slog.Record) error {
	l.lines.WriteString(r.Message + "\n")
	return nil
}
