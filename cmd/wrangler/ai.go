package wrangler

import "github.com/ringfence/ringfence/actor/js/binding"

func (p *Project) readAI(v *value, names bindingNames) {
	p.only(v, "binding", "remote", "experimental_remote")
	p.bindLocal(binding.AI, names.add(v, v.need("binding")), nil)
}
