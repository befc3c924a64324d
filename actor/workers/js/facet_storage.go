package js

import "cmp"

// maxLoadedStorage is the default of Config.FacetStorage, and Cloudflare's limit for an object.
const maxLoadedStorage = 10_000_000_000

// limitFacetStorage keeps a facet of loaded code from filling the disk. It precedes the
// constructor.
func (in *instance) limitFacetStorage() error {
	if in.iso.version.loaded == nil {
		return nil
	}
	return in.object.host.Confine(cmp.Or(in.iso.rt.cfg.FacetStorage, maxLoadedStorage))
}
