package deploy

import (
	"maps"

	"github.com/ringfence/ringfence/actor/js/binding"
)

// A process before 0.4.0 does not know local bindings. So a manifest also lists them as missing:
// there, each use then throws with the reason, where the name would otherwise be undefined.

// addLocal returns missing with the local bindings.
func addLocal(missing map[string]string, local []binding.Binding) map[string]string {
	if len(local) == 0 {
		return missing
	}
	all := map[string]string{}
	maps.Copy(all, missing)
	for _, b := range local {
		all[b.Name] = string(b.Kind)
	}
	return all
}

// listMissing returns the bindings that this version lacks too.
func (m *manifest) listMissing() map[string]string {
	missing := maps.Clone(m.Missing)
	for _, b := range m.Local {
		delete(missing, b.Name)
	}
	return missing
}

// hasAI reports whether env.AI has a server in this process. f may be nil.
func (f *Follower) hasAI() bool {
	if f == nil {
		return false
	}
	e, ok := f.engine.(interface{ HasAI() bool })
	return ok && e.HasAI()
}

// hasRelay reports whether Workers can send email in this process. f may be nil.
func (f *Follower) hasRelay() bool {
	if f == nil {
		return false
	}
	e, ok := f.engine.(interface{ HasEmailRelay() bool })
	return ok && e.HasEmailRelay()
}
