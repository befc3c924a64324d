package host

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/store/shard"
)

// anyBookmarks takes every bookmark for a valid one.
type anyBookmarks struct{ Bookmarks }

func (anyBookmarks) Plan(_ context.Context, _ actor.ID, bookmark string) (shard.Rewind, error) {
	return shard.Rewind{Moment: bookmark, Promise: "undo"}, nil
}

func TestMixedClusterStoresNoPendingRestore(t *testing.T) {
	var upgraded atomic.Bool
	opts := Options{IsUpgraded: upgraded.Load, Bookmarks: func() Bookmarks { return anyBookmarks{} }}
	inWorld(t, opts, func(t *testing.T, w *world) {
		w.l.auto = true
		w.hooks.do["restore"] = func(ctx context.Context, p *probe) (string, error) {
			undo, err := hosting.Pages(p.s).(seam.Script).RestoreNextSession(ctx, "1-1")
			if err != nil && strings.Contains(err.Error(), "upgrade all nodes") {
				return "refused", nil
			}
			return undo, err
		}
		w.send("k", "Do", "restore").want("refused")
		upgraded.Store(true)
		w.send("k", "Do", "restore").want("undo")
	})
}
