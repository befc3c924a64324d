package workers

import (
	"context"

	"github.com/ringfence/ringfence/cmd/wrangler"
	"github.com/ringfence/ringfence/node/deploy"
)

// Rebundle implements deploy.Bundler. What the code throws while it loads is no error here: it may
// need secrets, and a preview or deployment loads it again with those.
func (linked) Rebundle(ctx context.Context, u *deploy.Upload,
	changed map[string][]byte) (*deploy.Upload, error) {
	next, err := wrangler.Rebundle(u, changed)
	if err != nil {
		return nil, err
	}
	if next.Exports, err = try(ctx, next, makePlaceholders(u), nil); err != nil {
		next.Exports = u.Exports
	}
	return next, nil
}
