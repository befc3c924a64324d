package wrangler

import "github.com/ringfence/ringfence/actor/workers/binding"

func (p *Project) readVersionMetadata(v *value, names bindingNames) {
	p.only(v, "binding")
	p.bindLocal(binding.VersionMetadata, names.add(v, v.need("binding")), nil)
}
