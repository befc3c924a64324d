package overlay

import "github.com/ringfence/ringfence/transport/client"

// Of returns an overlay on a client's cluster, which copies objects up to a limit.
func Of(cl *client.Client, cfg Config, limit int) *Overlay {
	cfg.CopyLimit = limit
	return newOverlay(cfg, nil, cl)
}
