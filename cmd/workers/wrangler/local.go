package wrangler

import (
	"encoding/json"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// localReaders has the function that reads the key of each kind of local binding. The value is not
// empty. An environment inherits none of these keys.
var localReaders = map[binding.Kind]func(*Project, *value, bindingNames){
	binding.AI:         (*Project).readAI,
	binding.Hyperdrive: (*Project).readHyperdrive,
	binding.Loader:     (*Project).readLoaders,
	binding.RateLimit:  (*Project).readRateLimits,
	binding.SendEmail:  (*Project).readSendEmail,

	binding.VersionMetadata: (*Project).readVersionMetadata,
}

// bindLocal adds a local binding, with props as its settings. props may be nil.
func (p *Project) bindLocal(kind binding.Kind, name string, props any) {
	b := binding.Binding{Kind: kind, Name: name}
	if props != nil {
		text, _ := json.Marshal(props) // the readers pass only strings and numbers
		b.Props = string(text)
	}
	p.upload.Local = append(p.upload.Local, b)
}
