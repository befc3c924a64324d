package nodecmd

import (
	"context"
	"log/slog"
	"path/filepath"

	"github.com/ringfence/ringfence/cmd/internal/runcheck"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/cmd/internal/workers/preview"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/overlay"
)

// previewDir is the directory in --data that has the copies of a preview. It is removed at each
// start, so its name must not collide with a directory of the user.
const previewDir = "ringfence-preview"

// runPreviews allows previews of the editor on the node at addr. stop ends them, and waits.
func runPreviews(ctx context.Context, a *shell.App, p *preview.Previewer, f *nodeFlags,
	addr string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		p.Run(ctx, preview.Config{
			Dir:       filepath.Join(f.cfg.Data, previewDir),
			From:      overlay.Config{Servers: []string{addr}, TLS: f.cfg.TLS},
			Classes:   a.Classes,
			Authorize: f.cfg.Authorize,
			Secrets:   a.Workers.Follower().Secrets,
			Logger:    f.cfg.Logger.With("component", "workers"),
			Engine: func(log *slog.Logger) hook.Process {
				return hook.Workers.Start(hook.Config{Memory: f.workers.memory, ShowErrors: true,
					Dev: true, SkipCopied: true, AI: f.workers.ai.Server,
					LocalSockets: f.workers.under == "dev", NodeJS: f.workers.nodeJS.Path,
					Parent: a.Workers, FetchAllow: f.workers.fetchRules(), Logger: log,
					PreviewDatabases: f.workers.under != "dev"})
			},
		})
	}()
	return func() {
		cancel()
		<-done
	}
}

// startGuard lets g replay runs on the node n. Like a preview, it keeps its copies in --data,
// because the rest of a container may be read-only.
func startGuard(ctx context.Context, a *shell.App, g *runcheck.Guard, f *nodeFlags,
	n *node.Node) (stop func()) {
	return g.Start(ctx, runcheck.Project{
		Project: hook.Project{NodeJS: f.workers.nodeJS.Path},
		From:    overlay.Config{Servers: []string{n.LocalAddr()}, TLS: f.cfg.TLS},
		Parent:  a.Workers,
		Secrets: a.Workers.Follower().Secrets,
		Copies:  filepath.Join(f.cfg.Data, previewDir+"-runs"),
	}, n.Client())
}
