package deploy

import "slices"

// warnOfAssetRules warns if a member would serve the assets of u without their rules.
func (d *deployment) warnOfAssetRules(u *Upload) {
	isOld := func(m member) bool { return !m.Silent && !m.Dates } // both came with 0.3.0
	if u.Assets != nil && u.Assets.Rules != nil && slices.ContainsFunc(d.members, isOld) {
		d.result.Warnings = append(d.result.Warnings, "a member runs 0.2.0, which ignores "+
			"_headers and _redirects; update all nodes and gateways")
	}
}
