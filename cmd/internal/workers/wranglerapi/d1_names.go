package wranglerapi

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// Wrangler sends a database_id without the database_name beside it. This file finds the database
// that `ringfence deploy` would choose with both.

const (
	codeNoStore = 7404

	adviseOnID = "set database_id to the ID that `wrangler d1 list` shows, or for a new database " +
		"to the one that `wrangler d1 create NAME` prints"
)

// refuseMissing returns the error after which Wrangler provisions a store, or advises to create it.
func refuseMissing(what, name, command string) error {
	return refuse(http.StatusNotFound, codeNoStore, "cannot find the %s %.100q; see `wrangler %s "+
		"list`, or run `wrangler %[3]s create`", what, name, command)
}

// findByID prefers a store that has the ID as its key. It returns nil if there is none.
func findByID(all []*store, kind binding.Kind, id string) (found *store) {
	for _, st := range all {
		if st.Key == id {
			return st
		}
		if binding.StoreID(kind, st.Key) == id {
			found = st
		}
	}
	return found
}

// findNamed returns the database that a binding without an ID has, or nil. For a binding without a
// name, Wrangler asks for the title of WORKER.BINDING.
func findNamed(all []*store, name string) (found *store) {
	for _, st := range all {
		if st.Key == name {
			return st
		}
		if binding.StoreTitle(st.Key) == name {
			found = st
		}
	}
	return found
}

// findDatabaseKey returns the key for a database_id. It does not check the sender's rights.
func (s *Server) findDatabaseKey(q *request, given string) (string, error) {
	id, _ := binding.NormalizeID(given)
	switch {
	case !binding.IsRealID(given):
		return id, checkPlaceholder(q, given)
	case !binding.IsDerivedID(id):
		return id, nil
	}

	for _, searches := range []bool{false, true} {
		all, err := s.listAllStores(q, binding.D1, searches)
		if err != nil {
			return "", err
		}
		if db := findByID(all, binding.D1, id); db != nil {
			return db.Key, nil
		}
	}
	// After 404, Wrangler would hide the text.
	return "", refuse(http.StatusBadRequest, codeNoStore, "cannot find the database %s; run "+
		"`wrangler d1 create` with its database_name, which gives the same ID again", id)
}

// checkPlaceholder accepts only one that is stored as the key of a Worker's database. Any other
// would silently open a database that is not the Worker's.
func checkPlaceholder(q *request, given string) error {
	t, _, err := deploy.List(q.Context(), q.client)
	if err != nil {
		return err
	}
	id, _ := binding.NormalizeID(given)
	isKey := func(b plan.BoundStore) bool { return b.Runs && b.Target == id }
	if slices.ContainsFunc(t.ListBound(binding.D1), isKey) {
		return nil
	}
	return refuse(http.StatusBadRequest, codeInvalid, "cannot find the database: its ID %.100q is "+
		"a placeholder, and Wrangler does not send its name; %s; or use `ringfence d1 execute` "+
		"and `ringfence d1 migrations`", given, adviseOnID)
}

// openDatabase returns the database with the ID of the request's path.
func (s *Server) openDatabase(q *request) (actor.Ref, error) {
	key, err := s.findDatabaseKey(q, q.PathValue("database"))
	if err != nil {
		return nil, err
	}
	return q.client.Object(binding.ClassD1, key), nil
}

// findDatabaseByName also takes an ID.
func (s *Server) findDatabaseByName(q *request, name string) (*store, error) {
	_, isID := binding.NormalizeID(name)
	if isID {
		var err error
		if name, err = s.findDatabaseKey(q, name); err != nil {
			return nil, err
		}
	}

	all, err := s.listStores(q, binding.D1)
	if err != nil {
		return nil, err
	}
	db := findNamed(all, name)
	switch {
	case isID && (db == nil || db.Key != name):
		return &store{Key: name, Name: name}, nil
	case db == nil:
		return nil, refuseMissing("database", name, "d1")
	}
	return db, nil
}

// nameDatabase returns the database_name for a binding of an upload, or "". t is the sender's.
func (s *Server) nameDatabase(q *request, t *plan.Table,
	bindingName, given string) (name, warning string, _ error) {
	id, _ := binding.NormalizeID(given)
	var previous binding.Binding
	for _, b := range slices.Backward(t.ListBound(binding.D1)) {
		if b.Worker == q.worker && b.Name == bindingName {
			previous = b.Binding
		}
	}
	_, hadID := binding.NormalizeID(previous.Target)

	switch {
	case hadID && previous.Target == id:
		return previous.Export, "", nil
	case binding.IsDerivedID(id):
		key, err := s.findDatabaseKey(q, id)
		return key, "", err
	case binding.IsRealID(given):
		return "", "", nil
	case previous.Target != "" && !hadID:
		return previous.Target, "", nil
	}
	return s.nameForPlaceholder(q, bindingName, given)
}

// nameForPlaceholder is for a first binding. It refuses if a database waits for a Worker, because
// that may be the one which the file names, with its migrations applied.
func (s *Server) nameForPlaceholder(q *request,
	bindingName, given string) (name, warning string, _ error) {
	all, err := s.listStores(q, binding.D1)
	if err != nil {
		return "", "", err
	}
	own := q.worker + "." + bindingName
	var waiting *store
	for _, db := range all {
		_, isID := binding.NormalizeID(db.Key)
		switch {
		case db.Key == own:
			return "", "", nil
		case !db.isBound && !isID && binding.StoreTitle(db.Key) == db.Key:
			waiting = db
		}
	}

	if db := findNamed(all, binding.StoreTitle(own)); db != nil && !db.isBound {
		return db.Key, "", nil
	}
	if waiting != nil {
		return "", "", fmt.Errorf("the binding %s has the placeholder %.60q as its database_id, "+
			"and may mean the database %s, which no Worker binds; remove database_id, so that "+
			"Wrangler sends the name", bindingName, given, waiting.Name)
	}
	return "", fmt.Sprintf("the binding %s has a placeholder as its database_id, so it gets the "+
		"new database %s/%s; for Wrangler's d1 commands, set database_id to %s", bindingName,
		binding.ClassD1, own, binding.StoreID(binding.D1, own)), nil
}
