package workers

import (
	"context"
	"net/http"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/cmd/internal/workers/wranglerapi"
	"github.com/ringfence/ringfence/node/deploy"
)

func (p *process) ServeWrangler(n hook.Node) (_ http.Handler, stop func()) {
	s := wranglerapi.New(wranglerapi.Config{Addr: n.LocalAddr(), Node: n.Client(), Tokens: n.Tokens(),
		Vault: n.Uploads(), Logger: p.cfg.Logger, Load: p.loadUpload})
	return s, s.Close
}

func (p *process) loadUpload(ctx context.Context, u *deploy.Upload) (program.Exports, error) {
	return loader{p.cfg.NodeJS}.try(ctx, u, makePlaceholders(u), nil)
}
