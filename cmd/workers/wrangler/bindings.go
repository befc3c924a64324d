package wrangler

import "github.com/ringfence/ringfence/actor/workers/binding"

func (p *Project) readObjects(v *value, names bindingNames) {
	p.only(v, "bindings", "code_update_strategy")
	p.readStrategy(v.get("code_update_strategy"))
	for _, b := range v.get("bindings").list() {
		name, class := names.add(b, b.need("name")), b.need("class_name")
		if script := b.get("script_name").text(); script != "" && script != p.Name {
			p.only(b, "name", "class_name", "script_name", "environment")
			p.bindWorker(b, binding.Binding{Kind: binding.Object, Name: name, Target: script,
				Export: class})
		} else {
			p.only(b, "name", "class_name", "script_name")
			p.upload.Bindings[name] = class
		}
	}
}

func (p *Project) readServices(v *value, names bindingNames) {
	if v.empty() {
		return
	}
	for _, s := range v.list() {
		p.only(s, "binding", "service", "entrypoint", "props", "environment", "remote",
			"experimental_remote")
		b := binding.Binding{Kind: binding.Service, Name: names.add(s, s.need("binding")),
			Target: s.need("service"), Export: s.get("entrypoint").text()}
		if b.Export == "default" {
			b.Export = ""
		}
		if props := s.get("props"); len(props.table()) > 0 {
			b.Props = string(props.appendJSON(nil))
		}
		p.bindWorker(s, b)
	}
}

// bindWorker adds the binding that v declares. One to a legacy service environment is missing: if
// the key were ignored, a Worker for staging would write to the data of production.
func (p *Project) bindWorker(v *value, b binding.Binding) {
	if env := v.get("environment"); !env.empty() && env.text() != "production" {
		p.warn(env, "the key %s is not supported by Ringfence; remove it, and name the Worker "+
			"%s-%s", env.path, b.Target, env.text())
		p.missBinding(v, string(b.Kind), b.Name)
		return
	}
	p.upload.External = append(p.upload.External, b)
}
