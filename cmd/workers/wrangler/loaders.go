package wrangler

import "github.com/ringfence/ringfence/actor/workers/binding"

func (p *Project) readLoaders(all *value, names bindingNames) {
	for _, v := range all.list() {
		p.only(v, "binding")
		p.bindLocal(binding.Loader, names.add(v, v.need("binding")), nil)
	}
}
