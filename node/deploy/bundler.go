package deploy

import (
	"context"
	"encoding/json"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// Bundler bundles a stored version again, so that a node need not link the bundler itself.
type Bundler interface {
	// Rebundle returns u with some files changed; nil removes one. Each line of an error in the
	// code begins with FILE:LINE:COLUMN. If the result does not load without the Worker's secrets,
	// it keeps the Exports of u.
	Rebundle(ctx context.Context, u *Upload, changed map[string][]byte) (*Upload, error)
}

// DownloadSources returns the Sources that Download would, or nil, and fetches no assets.
func DownloadSources(ctx context.Context, s Sender, v *plan.Version) (sources *Sources, _ error) {
	a := &asker{sender: s}
	m, err := a.manifest(ctx, v.Manifest)
	if err != nil || m.Sources == "" {
		return nil, err
	}
	b, err := a.file(ctx, m.Sources)
	if err == nil {
		err = json.Unmarshal(b, &sources)
	}
	return sources, err
}
