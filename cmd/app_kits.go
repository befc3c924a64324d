package cmd

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/web"
)

// Hosted returns the classes that the application's nodes run, and its Authorize. For test kits:
// see WithApp of package actor/actortest and StartApp of package node/nodetest.
func (p App) Hosted() ([]actor.Class, func(context.Context, actor.Access) error) {
	return p.classes(), p.Authorize
}

// ServeWeb serves the web port on ln until ctx ends, as the command `gateway` does without flags.
// It closes ln. For test kits.
func (p App) ServeWeb(ctx context.Context, ln net.Listener, c *client.Client,
	log *slog.Logger) error {
	h, err := nodecmd.NewWebPort(&shell.App{Program: shell.Program(p), Classes: p.classes()},
		nodecmd.WebFlags{},
		log).Handler(c)
	if err != nil {
		return errors.Join(err, ln.Close())
	}
	return web.Serve(ctx, ln, nil, h, time.Second, log)
}
