package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"
)

// warnOfHiddenVars names the variables that a secret of the same name overrides, if the deployment
// has brought the variable or the secret. Under dev, overriding is the purpose of .dev.vars.
func (d *deployment) warnOfHiddenVars(ctx context.Context) {
	c, w := &d.change, d.first
	if w == nil || c.Code != nil && c.Code.Dev {
		return
	}
	secrets := slices.DeleteFunc(slices.Sorted(maps.Keys(w.Secrets)), func(name string) bool {
		return c.Code == nil && name != c.Secret && c.Secrets[name] == nil
	})
	v := w.Version(d.result.Version)
	if len(secrets) == 0 || v == nil || v.VarBytes == 0 {
		return
	}

	m, err := d.manifest(ctx, v.Manifest)
	if err != nil {
		return // the deployment is complete, and this is only advice
	}
	for _, name := range secrets {
		if _, hidden := m.Vars[name]; hidden {
			d.result.Warnings = append(d.result.Warnings, fmt.Sprintf("the secret %s overrides "+
				"the variable of the same name; remove one of them", name))
		}
	}
}
