package wrangler

import (
	"bytes"
	"maps"
	"regexp"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

func (p *Project) readAI(v *value, names bindingNames) {
	p.only(v, "binding", "remote", "experimental_remote")
	p.bindLocal(binding.AI, names.add(v, v.need("binding")), nil)
}

// namesUnfitModel matches where code runs or names one of Cloudflare's models for images, speech,
// translation, classification or reranking. Only chats and embeddings can be forwarded.
var namesUnfitModel = regexp.MustCompile(`(?:\.run[(<]|=)\s*["'\x60](@cf/[\w.-]+/[\w.-]*(?:` +
	`aura-|bart-|detr-|diffusion|distilbert|dreamshaper|flux|indictrans|llava|lucid-origin|` +
	`m2m100|melotts|nova-3|phoenix-|reranker|resnet|smart-turn|uform-|whisper)[\w.-]*)`)

// listUnfitModels searches the project's own files for models that no server can stand in for.
func (b *bundler) listUnfitModels() (uses []Use) {
	isAI := func(x binding.Binding) bool { return x.Kind == binding.AI }
	if !slices.ContainsFunc(b.p.upload.Local, isAI) {
		return nil
	}

	for _, name := range slices.Sorted(maps.Keys(b.inputs)) {
		in := b.inputs[name]
		if !in.Own || !bytes.Contains(in.Content, []byte("@cf/")) {
			continue
		}
		for _, m := range namesUnfitModel.FindAllSubmatch(in.Content, maxShown) {
			model := string(m[1])
			uses = append(uses, Use{b.shown(name) + locate(in.Content, model), "the model " + model})
		}
	}
	return slices.Compact(uses)
}
