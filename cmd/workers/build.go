package workers

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"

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

func (linked) Build(ctx context.Context, which hook.Project, last *hook.Built) (*hook.Built, error) {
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
	if last != nil && bytes.Equal(u.Code, last.Code) {
		u.Exports = last.Exports
	} else if err := try(ctx, u, b.Secrets, which); err != nil {
		return nil, err
	}
	p.CheckExports(u.Exports)
	return u, nil
}

// try loads the code once, and sets u.Exports.
func try(ctx context.Context, u *deploy.Upload, secrets map[string]string,
	which hook.Project) (err error) {
	log := slog.DiscardHandler
	if which.Dev && which.Output != nil {
		log = loadLog{log, which.Output}
	}
	rt := js.New(js.Config{Logger: slog.New(log)})
	defer rt.Close()
	trial := u.Trial()
	trial.Secrets = secrets
	u.Exports, err = rt.Load(ctx, trial)
	return err
}

// loadLog prints what code logs at its top level. Those lines belong to no event, so no tail has them.
// The node's own log has the warnings and errors.
type loadLog struct {
	slog.Handler
	out io.Writer
}

func (loadLog) Enabled(_ context.Context, l slog.Level) bool { return l < slog.LevelWarn }

func (l loadLog) Handle(_ context.Context, r slog.Record) error {
	_, err := fmt.Fprintln(l.out, r.Message)
	return err
}
