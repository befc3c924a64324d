package js

import (
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/hyperdrive"
)

// findConnectionString returns the connection string of a Hyperdrive binding.
func (iso *isolate) findConnectionString(name string) (string, error) {
	secrets := iso.version.Secrets
	if iso.rt.cfg.PreviewDatabases {
		if text, ok := secrets[binding.HyperdrivePreviewPrefix+name]; ok {
			return text, nil
		}
		return "", fmt.Errorf("cannot use the Hyperdrive binding %s: a preview cannot copy its "+
			"database, and would change the real one; store the connection string of a test "+
			"database with `ringfence secret put %s%[1]s`, and click Preview again",
			name, binding.HyperdrivePreviewPrefix)
	}

	secret := binding.FindHyperdriveSecret(name, secrets)
	if secret == "" {
		return "", fmt.Errorf("cannot use the Hyperdrive binding %s: it has no connection "+
			"string; run `ringfence secret put %s%[1]s`, or for dev set localConnectionString",
			name, binding.HyperdrivePrefix)
	}
	return secrets[secret], nil
}

// readHyperdrive returns the database of a binding.
func (iso *isolate) readHyperdrive(name string) (*hyperdrive.Database, error) {
	text, err := iso.findConnectionString(name)
	if err != nil {
		return nil, err
	}
	d, err := hyperdrive.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("cannot use the connection string of the Hyperdrive binding %s: %w",
			name, err)
	}
	return d, nil
}

// describeHyperdrive returns the properties of a binding, or why it has none.
func (iso *isolate) describeHyperdrive(a engine.Args) (any, error) {
	d, err := iso.readHyperdrive(a.Text(0))
	if err != nil {
		return err.Error(), nil
	}
	text, host := d.Show(a.Text(0))
	return []any{text, host, d.Port, d.User, d.Password, d.Name, d.Scheme}, nil
}

// findHyperdrive returns the database behind a made-up host, or nil for an ordinary host.
func (iso *isolate) findHyperdrive(host string) (*hyperdrive.Database, error) {
	if !strings.HasSuffix(host, hyperdrive.Domain) {
		return nil, nil
	}
	for _, b := range iso.version.Local {
		if b.Kind == binding.Hyperdrive && hyperdrive.MakeHost(b.Name) == host {
			return iso.readHyperdrive(b.Name)
		}
	}
	return nil, fmt.Errorf("cannot connect to %s: no Hyperdrive binding of this Worker has that "+
		"host; add the binding", host)
}
