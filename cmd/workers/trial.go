package workers

import (
	"context"
	"fmt"
	"maps"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/cmd/workers/wrangler"
	"github.com/ringfence/ringfence/node/deploy"
)

// makePlaceholders returns a value for each secret that u requires.
func makePlaceholders(u *deploy.Upload) map[string]string {
	secrets := map[string]string{}
	for _, name := range u.Required {
		secrets[name] = "not known before the deployment"
	}
	return secrets
}

// loadForDeploy loads b.Upload, and sets b.LoadErr and b.CheckSecrets. It is enough that the code
// loads with the local secrets or without them: the cluster has others. Those of the project stay
// in this function, so nothing can upload them.
func (l loader) loadForDeploy(ctx context.Context, p *wrangler.Project,
	b *hook.Built) program.Exports {
	u := b.Upload
	tryLocal := func(ctx context.Context) (_ program.Exports, found bool, _ error) {
		local, err := p.Secrets()
		if err != nil || len(local) == 0 {
			return program.Exports{}, false, err
		}
		secrets := makePlaceholders(u)
		maps.Copy(secrets, local)
		exports, err := l.try(ctx, u, secrets, nil)
		return exports, true, err // the runtime has replaced the secrets in it
	}
	exports, err := l.try(ctx, u, makePlaceholders(u), nil)
	b.LoadErr = err
	if err == nil {
		b.CheckSecrets = func(ctx context.Context) []string {
			if _, _, err := tryLocal(ctx); err != nil {
				return []string{fmt.Sprintf("the code loads without the local secrets, but not "+
					"with them: %v", err)}
			}
			return nil
		}
		return exports
	}
	exports, found, err := tryLocal(ctx)
	var warning string
	switch {
	case !found && err != nil:
		warning = fmt.Sprintf("cannot read the local secrets: %v", err)
	case !found:
		warning = "if the code needs secrets while it loads, put them in .dev.vars, or list them " +
			"in secrets.required, which gives each a placeholder"
	case err != nil:
		b.LoadErr = err
	default:
		b.LoadErr = nil
		warning = "the code loads only with the local secrets, which are never uploaded; the " +
			"deployment fails unless the cluster has its own, from secret put or secret bulk"
	}
	b.CheckSecrets = func(context.Context) []string {
		if warning == "" {
			return nil
		}
		return []string{warning}
	}
	return exports
}
