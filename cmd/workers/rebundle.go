package workers

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/workers/wrangler"
	"github.com/ringfence/ringfence/node/deploy"
)

// Rebundle implements deploy.Bundler. What the code throws while it loads is no error here: it may
// need secrets, and a preview or deployment loads it again with those.
func (p *process) Rebundle(ctx context.Context, u *deploy.Upload,
	changed map[string][]byte) (*deploy.Upload, error) {
	next, err := wrangler.RebundleContext(ctx, u, changed)
	if err != nil {
		return nil, err
	}
	// The code is loaded below, before the cluster checks the sender's right to use V8.
	if next.Engine == program.V8 && u.Engine != program.V8 {
		return nil, errors.New("cannot import WebAssembly: this version runs on QuickJS; run " +
			"`deploy --engine v8` first")
	}
	next.Engine = u.Engine
	l := loader{p.cfg.NodeJS}
	if next.Exports, err = l.try(ctx, next, makePlaceholders(u), nil); err != nil {
		next.Exports = u.Exports
	}
	return next, nil
}
