package host

import (
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// Other packages find these interfaces by type assertions. Each one must be listed here. Otherwise
// a changed method would still compile, and its feature would fail only at run time.
var (
	_ seam.SQL    = (*instance)(nil)
	_ seam.Flow   = (*instance)(nil)
	_ seam.Script = (*instance)(nil)
	_ seam.Socket = (*socketRef)(nil)

	_ seam.Workflow = (*instance)(nil)
)
