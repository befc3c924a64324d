package wrangler

import (
	"cmp"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// oldHyperdrivePrefix is the earlier form of binding.HyperdrivePrefix, which Wrangler still reads.
const oldHyperdrivePrefix = "WRANGLER_HYPERDRIVE_LOCAL_CONNECTION_STRING_"

// readHyperdrive keeps localConnectionString out of the upload: it has a password, and names the
// developer's database.
func (p *Project) readHyperdrive(v *value, names bindingNames) {
	p.localDatabases = map[string]string{}
	for _, b := range v.list() {
		p.only(b, "binding", "id", "localConnectionString")
		name := names.add(b, b.need("binding"))
		p.localDatabases[name] = b.get("localConnectionString").text()
		p.bindLocal(binding.Hyperdrive, name, nil)
	}
}

// findLocalDatabases returns the secrets that give the Hyperdrive bindings their connection strings
// under `dev`. As in Wrangler, the environment comes before the file. The project's secrets come
// last, because they may be those of production.
func (p *Project) findLocalDatabases(secrets map[string]string) map[string]string {
	all := map[string]string{}
	for name, local := range p.localDatabases {
		secret := binding.HyperdrivePrefix + name
		text := cmp.Or(p.environ[secret], p.environ[oldHyperdrivePrefix+name], local,
			secrets[binding.FindHyperdriveSecret(name, secrets)])
		if text != "" {
			all[secret] = text
		}
	}
	return all
}
