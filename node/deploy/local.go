package deploy

import "maps"

// listMissing returns the unsupported bindings. Stored manifests may list local ones among them.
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
