package plan

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

func (w *Worker) changeSecrets(changes map[string]*string) {
	for name, value := range changes {
		if value == nil {
			delete(w.Secrets, name)
		} else {
			w.Secrets[name] = *value
		}
		if i := slices.Index(w.Omitted, name); i >= 0 {
			w.Omitted = slices.Concat(w.Omitted[:i], w.Omitted[i+1:]) // clones share the slice
		}
	}
}

// ChangesSecrets reports whether the announcement changes nothing but secrets.
func (p *Pending) ChangesSecrets() bool {
	h := p.Worker.History
	return len(h) > 0 && h[len(h)-1].isSecret()
}

// OmitSecrets forgets the values of the secrets, and reports whether there were any.
func (w *Worker) OmitSecrets() bool {
	if len(w.Secrets) == 0 {
		return false
	}

	w.Omitted = slices.Concat(w.Omitted, keys(w.Secrets))
	slices.Sort(w.Omitted)
	w.Secrets = map[string]string{}
	return true
}

// checkSecrets holds the secrets against each version that is to run. No error shows a value.
func (d *draft) checkSecrets() error {
	w, size, vars := d.Worker, 0, 0
	for name, value := range w.Secrets {
		size += len(name) + len(value)
	}
	for _, v := range w.Running() {
		vars = max(vars, v.VarBytes)
		var errs []error
		for _, name := range v.Required {
			if _, set := w.Secrets[name]; set {
				continue
			}
			// Otherwise two omitted secrets could not be set one after the other.
			if slices.Contains(w.Omitted, name) && d.c.Kind != KindDeploy {
				continue
			}
			if d.c.offline {
				d.warn("the deployment fails unless the cluster has the secret %s; set it with "+
					"secret put %[1]s", name)
				continue
			}
			remedy := "set it with secret put " + name
			if d.dev {
				remedy = "add it to .dev.vars"
			} else if d.c.Kind == KindDeleteSecret || d.c.Kind == KindBulkSecrets {
				remedy = "first deploy a version that does not"
			}
			errs = append(errs, d.refuse("version %s requires the secret %s; %s", v.ID, name,
				remedy))
		}
		for _, name := range keys(w.Secrets) {
			named := func(b binding.Binding) bool { return b.Name == name }
			if v.Bindings[name] != "" || slices.ContainsFunc(v.External, named) {
				errs = append(errs, d.refuse("%s is both a secret and a binding of version %s; "+
					"rename one", name, v.ID))
			}
		}
		if err := errors.Join(errs...); err != nil {
			return err
		}
	}
	if size+vars > MaxVariables {
		return fmt.Errorf("its secrets and variables have %d bytes, and at most %d KiB are allowed",
			size+vars, MaxVariables>>10)
	}
	return nil
}
