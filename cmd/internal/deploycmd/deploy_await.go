package deploycmd

import (
	"context"

	"github.com/ringfence/ringfence/cmd/internal/hook"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/deploy"
)

// chooseUpload returns a bundle that all members can run. On a node of 0.2.0, AsyncLocalStorage
// would silently lose its store at an `await` that is not lowered, and node:buffer would not load.
func chooseUpload(ctx context.Context, a *shell.App, checkHolds func(context.Context) error,
	built *hook.Built) (*deploy.Upload, error) {
	if built.LowerAwait == nil || checkHolds(ctx) == nil { // holds also came with 0.3.0
		return built.Upload, nil
	}
	printWarnings(a,
		[]string{"a member may run a version before 0.3.0, so the bundle has unenv's " +
			"incomplete Node.js modules, and a slower `await` if it uses AsyncLocalStorage; " +
			"deploy again when all nodes are updated"})
	return built.LowerAwait()
}
