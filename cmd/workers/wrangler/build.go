package wrangler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
)

// Build runs build.command, and then Bundle.
func (p *Project) Build(ctx context.Context) (*deploy.Upload, error) {
	if err := p.RunCommand(ctx); err != nil {
		return nil, err
	}
	return p.Bundle()
}

// onlyAssets is the code of a Worker without main.
const onlyAssets = "export default { fetch: (request, env) => env[%s].fetch(request) }\n"

func serveOnlyAssets(u *deploy.Upload) {
	u.Assets.Binding = cmp.Or(u.Assets.Binding, "ASSETS")
	u.Code = fmt.Appendf(nil, onlyAssets, quote(u.Assets.Binding))
	u.ExportNames = []string{"default"}
}

// Bundle bundles the code and reads the assets. Each call adds to Warnings and Missing. The
// result's Exports take each name for a class. Load it to learn better, and then call
// MissingHandlers.
func (p *Project) Bundle() (*deploy.Upload, error) {
	u := p.upload
	u.Engine = p.Engine
	var codeErr, assetsErr error
	if p.assets != nil {
		a := *u.Assets
		if p.pages != nil {
			if err := p.findPagesCode(&a); err != nil {
				return nil, err
			}
		}
		if a.Files, assetsErr = p.readAssetFiles(); assetsErr == nil {
			a.Rules, assetsErr = p.readAssetRules()
		}
		u.Assets = &a
	}
	if p.main.text() != "" {
		codeErr = p.bundleCode(&u)
	} else {
		serveOnlyAssets(&u)
	}
	if err := errors.Join(codeErr, assetsErr); err != nil {
		return nil, err
	}
	p.warnOfOverrides(u.Sources)
	return &u, nil
}

// MissingHandlers names the handlers that Ringfence never calls, as Project.Missing would.
func MissingHandlers(e program.Exports) []string {
	return binding.DescribeLacks(UncalledHandlers(e))
}

// UncalledHandlers is MissingHandlers in the form of Project.Lacks.
func UncalledHandlers(e program.Exports) (missing []binding.Lack) {
	if slices.Contains(e.Handlers, "tail") {
		missing = append(missing, binding.Lack{Handler: "tail"})
	}
	return missing
}
