package deploy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
)

// OmitSecrets returns a line of the table's export without the values of secrets. It also returns
// their names, by Worker, including those that the line lacked already.
func OmitSecrets(line []byte) (_ []byte, omitted map[string][]string, _ error) {
	var e ops.Exported
	if err := json.Unmarshal(line, &e); err != nil {
		return nil, nil, fmt.Errorf("cannot read the table of deployments: %w", err)
	}

	omitted = map[string][]string{}
	isChanged := false
	for i, entry := range e.Storage {
		b, names, err := OmitStoredSecrets(string(entry.Key), entry.Value)
		if err != nil {
			return nil, nil, err
		}
		if worker, ok := strings.CutPrefix(string(entry.Key), prefixWorker); ok && len(names) > 0 {
			omitted[worker] = names
		}
		isChanged = isChanged || !bytes.Equal(b, entry.Value)
		e.Storage[i].Value = b
	}
	if !isChanged {
		return line, omitted, nil
	}

	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(&e)
	return bytes.TrimSpace(out.Bytes()), omitted, err
}

// ReadWorkers returns the Workers in a line of the table's export, by name.
func ReadWorkers(line []byte) (map[string]*plan.Worker, error) {
	var e ops.Exported
	if err := json.Unmarshal(line, &e); err != nil {
		return nil, err
	}

	workers := map[string]*plan.Worker{}
	for _, entry := range e.Storage {
		if name, ok := strings.CutPrefix(string(entry.Key), prefixWorker); ok {
			w, err := decode[plan.Worker](entry.Value)
			if err != nil {
				return nil, err
			} else if w != nil {
				workers[name] = w
			}
		}
	}
	return workers, nil
}

// ReadNames sets names from a line of the table's export, if that line has them.
func ReadNames(line []byte, names *plan.Names) error {
	var e ops.Exported
	if err := json.Unmarshal(line, &e); err != nil {
		return err
	}

	for _, entry := range e.Storage {
		if entry.Key == KeyNames {
			return actor.Unmarshal(entry.Value, names)
		}
	}
	return nil
}

// OmitStoredSecrets is OmitSecrets for the value under one key of the table. Only Workers and
// announcements have secrets: versions, the history and files have just their names.
func OmitStoredSecrets(key string, value []byte) (_ []byte, omitted []string, err error) {
	var record any
	var w *plan.Worker
	switch {
	case strings.HasPrefix(key, prefixWorker):
		w, err = decode[plan.Worker](value)
		record = w
	case strings.HasPrefix(key, prefixPending):
		var p *plan.Pending
		if p, err = decodePending(value); p != nil {
			record, w = p, p.Worker
		}
	}

	switch {
	case err != nil: // its text could quote a secret
		return nil, nil, fmt.Errorf("the key %q of the table of deployments is damaged", key)
	case w == nil:
		return value, nil, nil
	case w.OmitSecrets():
		value, err = actor.Marshal(record)
	}
	return value, w.Omitted, err
}
