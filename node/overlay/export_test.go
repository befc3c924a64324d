//go:build slow

package overlay

import (
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// Of returns an overlay on a client's cluster, which copies objects up to a limit.
func Of(cl *client.Client, cfg Config, limit int) *Overlay {
	cfg.CopyLimit = limit
	return newOverlay(cfg, nil, cl)
}

// SendThrough makes the overlay send its requests for copies through s.
func (o *Overlay) SendThrough(s ops.Sender) { o.ops = ops.New(s, []string{""}, fetchTime) }
