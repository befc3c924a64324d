package js

import (
	"cmp"
	"encoding/json"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// localModules has the module of runtime for each kind of local binding. It exports
// bind(name, props), and loads only for a Worker that has such a binding.
var localModules = map[binding.Kind]string{
	binding.AI:         "./ai.js",
	binding.Hyperdrive: "./hyperdrive.js",
	binding.Loader:     "./loader.js",
	binding.RateLimit:  "./ratelimit.js",
	binding.SendEmail:  "./email.js",

	binding.VersionMetadata: "./version.js",
}

// localFuncs returns the functions of those modules. It cannot be a variable: see fetchFuncs.
func localFuncs() map[string]stepFunc {
	return map[string]stepFunc{
		"allowRate": (*step).allowRate,
		"fetchAI":   (*step).fetchAI,

		"sendEmail":    (*step).sendEmail,
		"forwardEmail": (*step).forwardEmail,
		"replyEmail":   (*step).replyEmail,

		"explainFinalEmail": (*step).explainFinalEmail,

		"openWorker": (*step).openWorker,
		"needsCode":  (*step).needsCode,
		"supplyCode": (*step).supplyCode,
		"failCode":   (*step).failCode,

		"allowsExperiments": (*step).allowsExperiments,
	}
}

// listLocal returns the local bindings, in the form of listExternal. One of a kind that this
// version does not know is missing.
func (v *version) listLocal(hasRelay bool) (all []any) {
	for _, b := range v.Local {
		if b.Kind == binding.VersionMetadata {
			b.Props = v.encodeMetadata()
		}
		if b.Kind == binding.SendEmail && !hasRelay {
			all = append(all, []any{b.Name, "missing", "send_email without --email-relay"})
		} else if module := localModules[b.Kind]; module != "" {
			all = append(all, []any{b.Name, "local", []any{module, cmp.Or(b.Props, "{}")}})
		} else {
			all = append(all, []any{b.Name, "missing", string(b.Kind)})
		}
	}
	return all
}

// encodeMetadata returns the value of a version_metadata binding. A version has no tag here.
func (v *version) encodeMetadata() string {
	text, _ := json.Marshal(map[string]string{"id": v.Version, "tag": "", // strings cannot fail
		"timestamp": v.Created.UTC().Format("2006-01-02T15:04:05.000Z")})
	return string(text)
}
