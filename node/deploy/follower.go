package deploy

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/program"
	"github.com/ringfence/ringfence/transport/client"
)

// Engine runs programs. *js.Runtime is one.
type Engine interface {
	Load(context.Context, *program.Program) (program.Exports, error)
	Keep([]*program.Program)
}

// Follower keeps a process on the newest table. It is a program.Source.
type Follower struct{}

var _ program.Source = (*Follower)(nil)

// NewFollower returns a Follower that has no table until Run has read one.
func NewFollower(log *slog.Logger) *Follower { return &Follower{} }

// Run follows the table until ctx ends. A node is given the Follower as node.Config.Workers, and
// runs it itself; a gateway calls Run.
func (f *Follower) Run(ctx context.Context, c *client.Client) {}

// SetEngine must be called once, before Run.
func (f *Follower) SetEngine(e Engine) {}

// Pick returns the Program that serves a request of the web port, or nil if no Worker does.
func (f *Follower) Pick(r *http.Request) *program.Program { return nil }

// Serves implements program.Source.
func (f *Follower) Serves(class string) bool { return false }

// Classes implements program.Source.
func (f *Follower) Classes() []string { return nil }

// Refresh implements program.Source.
func (f *Follower) Refresh(ctx context.Context) error { return nil }

// ForObject implements program.Source.
func (f *Follower) ForObject(id actor.ID) *program.Program { return nil }

// File implements program.Source.
func (f *Follower) File(ctx context.Context, hash string) ([]byte, error) { return nil, nil }
