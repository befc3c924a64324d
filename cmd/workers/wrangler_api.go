package workers

import (
	"net/http"

	"github.com/ringfence/ringfence/cmd/internal/wranglerapi"
	"github.com/ringfence/ringfence/node"
)

func (p *process) ServeWrangler(n *node.Node) (_ http.Handler, stop func()) {
	s := wranglerapi.New(wranglerapi.Config{Addr: n.Addr(), Node: n.Client(), Tokens: n.Tokens(),
		Vault: n.Uploads(), Logger: p.cfg.Logger})
	return s, s.Close
}
