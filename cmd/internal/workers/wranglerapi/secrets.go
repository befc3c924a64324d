package wranglerapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/vault"
)

// listSecretRoutes returns the endpoints of `wrangler secret`. A Worker may have secrets before it
// is deployed, so Wrangler never needs to deploy its stand-in.
func (s *Server) listSecretRoutes() []route {
	return []route{
		{pattern: "GET " + script + "/secrets", right: access.Watch, answer: s.getSecrets},
		{pattern: "PUT " + script + "/secrets", right: access.Deploy, answer: s.putSecret},
		{pattern: "DELETE " + script + "/secrets/{name}", right: access.Deploy,
			answer: s.deleteSecret},
		{pattern: "PATCH " + script + "/secrets-bulk", right: access.Deploy,
			answer: s.patchSecrets},
		{pattern: "PATCH " + script + "/settings", right: access.Deploy, answer: s.patchSettings},
	}
}

const typeSecret = "secret_text"

type secretEntry struct {
	Name string  `json:"name"`
	Type string  `json:"type"`
	Text *string `json:"text"`
}

func (e *secretEntry) check() error {
	if e.Type != typeSecret || e.Text == nil {
		return errors.New("cannot set a secret that is not a text; use the type " + typeSecret)
	}
	return nil
}

func (w *workerState) listSecrets() []map[string]any {
	all := []map[string]any{}
	for _, name := range slices.Sorted(maps.Keys(w.Secrets)) {
		all = append(all, map[string]any{"name": name, "type": typeSecret})
	}
	return all
}

func (s *Server) getSecrets(q *request) (any, error) {
	w, err := s.readWorker(q)
	if err != nil {
		return nil, err
	} else if len(w.Secrets) == 0 {
		err = w.checkDeployed()
	}
	return w.listSecrets(), err
}

func (s *Server) putSecret(q *request) (any, error) {
	var e secretEntry
	if err := q.readJSON(&e); err != nil {
		return nil, err
	} else if err := e.check(); err != nil {
		return nil, err
	}
	_, err := s.conclude(deploy.PutSecret(q.Context(), q.client, q.worker, e.Name, *e.Text,
		deploy.Options{}))
	return map[string]string{"name": e.Name, "type": typeSecret}, err
}

func (s *Server) deleteSecret(q *request) (any, error) {
	_, err := s.conclude(deploy.DeleteSecret(q.Context(), q.client, q.worker, q.PathValue("name"),
		deploy.Options{}))
	return nil, err
}

func (s *Server) changeSecrets(q *request, changes map[string]*string) (_ any, err error) {
	if len(changes) > 0 {
		_, err = s.conclude(deploy.ChangeSecrets(q.Context(), q.client, q.worker, changes,
			deploy.Options{}))
	}
	return struct{}{}, err
}

// patchSecrets is `secret bulk` of Wrangler 4.
func (s *Server) patchSecrets(q *request) (any, error) {
	var body struct{ Secrets map[string]*secretEntry }
	if err := q.readJSON(&body); err != nil {
		return nil, err
	}
	changes := map[string]*string{}
	for name, e := range body.Secrets {
		changes[name] = nil
		if e == nil {
			continue
		} else if err := e.check(); err != nil {
			return nil, err
		}
		changes[name] = e.Text
	}
	return s.changeSecrets(q, changes)
}

// patchSettings is `secret bulk` of Wrangler 3, which names all other bindings to keep them.
func (s *Server) patchSettings(q *request) (any, error) {
	q.Body = http.MaxBytesReader(q.w, q.Body, maxJSON)
	if err := q.ParseMultipartForm(maxJSON); err != nil { // all of it stays in memory
		return nil, fmt.Errorf("cannot read the request: %w", err)
	}
	var body struct{ Bindings []secretEntry }
	d := json.NewDecoder(strings.NewReader(q.FormValue("settings")))
	d.DisallowUnknownFields()
	if d.Decode(&body) != nil {
		return nil, errors.New("cannot change other settings than secrets here; change the " +
			"Wrangler file, and deploy")
	}
	changes := map[string]*string{}
	for _, e := range body.Bindings {
		if e.Text == nil {
			continue
		} else if err := e.check(); err != nil {
			return nil, err
		}
		changes[e.Name] = e.Text
	}
	return s.changeSecrets(q, changes)
}

// Secrets belong to no version. Those that come with an upload wait in the vault, and its first
// deployment sets them. So a rollback does not bring back one that has leaked.

// holdSecrets replaces the secrets that wait for an upload, and drops those of lost uploads.
func (s *Server) holdSecrets(q *request, uuid string, secrets map[string]string) error {
	prefix := vault.HeldSecrets(q.worker)
	keys, err := s.Vault.List(q.Context(), prefix)
	if err != nil || len(keys)+len(secrets) == 0 {
		return err
	}
	w, err := s.readWorker(q) // after the keys, or a concurrent upload would seem lost
	if err != nil {
		return err
	}
	uploads, err := w.openAll(w.Uploads)
	if err != nil {
		return err
	}
	for _, key := range keys {
		waits := func(v *openVersion) bool { return key == prefix+v.uuid && v.uuid != uuid }
		if !slices.ContainsFunc(uploads, waits) {
			err = errors.Join(err, s.Vault.Put(w.ctx, key, nil))
		}
	}
	if err != nil || len(secrets) == 0 {
		return err
	}
	value, _ := json.Marshal(secrets) // it has only strings
	return s.Vault.Put(w.ctx, prefix+uuid, value)
}

func (s *Server) readHeldSecrets(w *workerState, uuid string) (secrets map[string]string, _ error) {
	uploads, err := w.openAll(w.Uploads)
	if !slices.ContainsFunc(uploads, func(v *openVersion) bool { return v.uuid == uuid }) {
		return nil, err // the vault may have those of a removed Worker with this name
	}
	e, err := s.Vault.GetLatest(w.ctx, vault.HeldSecrets(w.Name)+uuid)
	if err == nil && e != nil {
		err = json.Unmarshal(e.Value, &secrets)
	}
	return secrets, err
}
