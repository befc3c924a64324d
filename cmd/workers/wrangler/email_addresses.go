package wrangler

import (
	"cmp"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// readEmailAddresses reads the key addresses. A mistake only warns.
func (p *Project) readEmailAddresses(keys *value) {
	v := keys.get("addresses")
	if v == nil || p.o.Dev {
		return
	}
	entries, ok := v.is.(list)
	if !ok {
		p.warn(v, "the key %s has no effect; write a list of email addresses", v.path)
		return
	}

	// Staging is usually deployed first, so it would find each new address of production free.
	if env := p.secondaryEnvironment(keys); env != "" && v.path == v.key {
		if len(entries) > 0 {
			p.warn(v, "the environment %s does not inherit addresses, which are production's; "+
				"--email-address sets those of %s", env, p.Name)
		}
		return
	}

	addresses := []string{}
	for _, e := range entries {
		text, _ := e.is.(string)
		if address, err := plan.CleanEmailAddress(text); err != nil {
			p.warn(e, "%s has no effect: %v", e.path, err)
		} else {
			addresses = append(addresses, address)
		}
	}
	if len(addresses) > 0 || len(entries) == 0 { // only an empty list asks to remove all
		p.upload.EmailAddresses = addresses
	}
}

// secondaryEnvironment returns the chosen environment, or "" if that is production.
func (p *Project) secondaryEnvironment(keys *value) string {
	env := p.o.Env
	top := findText(keys.doc.root, "name")
	if p.redirected {
		env = cmp.Or(findText(keys, "targetEnvironment"), env)
		top = findText(keys, "topLevelName")
	}

	if p.Name == top || plan.IsProduction(env) {
		return ""
	}
	return env
}
