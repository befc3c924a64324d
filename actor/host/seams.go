package host

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/internal/seam/core"
)

// Other packages find these interfaces by type assertions, and make do without them on a program's
// own host. Each one must be listed here. Otherwise a changed method would still compile, and SQL
// or flows would silently treat this host as one that lacks the feature.
var (
	_ seam.SQL    = (*instance)(nil)
	_ seam.Flow   = (*instance)(nil)
	_ seam.Script = (*instance)(nil)
	_ seam.Socket = (*socketRef)(nil)

	_ seam.Workflow = (*instance)(nil)

	_ actor.SocketRuntime                   = (*instance)(nil)
	_ core.Work[actor.ID, actor.Scheduled]  = (*instance)(nil)
	_ core.Identity[actor.ID]               = (*instance)(nil)
	_ core.Logging                          = (*instance)(nil)
	_ core.History                          = (*instance)(nil)
	_ core.Finder[actor.Query, actor.Found] = (*instance)(nil)
)
