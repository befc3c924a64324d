package backupcmd

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// noteHold finds out whether the cluster is held. Its data is then older than the export, so a
// shift by the age of the export would let imported objects expire.
func (x *exportRun) noteHold(ctx context.Context, cl *shell.Asker) {
	ctx, cancel := context.WithTimeout(ctx, trafficTime)
	defer cancel()
	if s, err := cl.Status(ctx); err == nil && s.Held != nil && s.Held.Shards > 0 {
		x.heldSince = s.Held.Since
		x.Say("warning: the cluster is held as of %s, so imported objects may expire at once; "+
			"to keep them, use export --out, import --hold and resume --shift",
			x.heldSince.Format(time.RFC3339))
	}
}
