package js

import (
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/actor/js/engine"
	"github.com/ringfence/ringfence/actor/js/internal/hyperdrive"
)

// readHyperdrive returns the database of a binding.
func (v *version) readHyperdrive(name string) (*hyperdrive.Database, error) {
	secret := binding.FindHyperdriveSecret(name, v.Secrets)
	if secret == "" {
		return nil, fmt.Errorf("cannot use the Hyperdrive binding %s: it has no connection "+
			"string; run `ringfence secret put %s%[1]s`, or for dev set localConnectionString",
			name, binding.HyperdrivePrefix)
	}
	d, err := hyperdrive.Parse(v.Secrets[secret])
	if err != nil {
		return nil, fmt.Errorf("cannot use the connection string of the Hyperdrive binding %s: %w",
			name, err)
	}
	return d, nil
}

// describeHyperdrive returns the properties of a binding, or why it has none.
func (v *version) describeHyperdrive(a engine.Args) (any, error) {
	d, err := v.readHyperdrive(a.Text(0))
	if err != nil {
		return err.Error(), nil
	}
	text, host := d.Show(a.Text(0))
	return []any{text, host, d.Port, d.User, d.Password, d.Name, d.Scheme}, nil
}

// findHyperdrive returns the database behind a made-up host, or nil for an ordinary host.
func (v *version) findHyperdrive(host string) (*hyperdrive.Database, error) {
	if !strings.HasSuffix(host, hyperdrive.Domain) {
		return nil, nil
	}
	for _, b := range v.Local {
		if b.Kind == binding.Hyperdrive && hyperdrive.MakeHost(b.Name) == host {
			return v.readHyperdrive(b.Name)
		}
	}
	return nil, fmt.Errorf("cannot connect to %s: no Hyperdrive binding of this Worker has that "+
		"host; add the binding", host)
}
