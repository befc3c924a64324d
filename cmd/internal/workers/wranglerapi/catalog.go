package wranglerapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/tcp"
)

// A store begins with its first use, so the cluster has no list of stores. The API knows those that
// a Worker binds, that have data, or that Wrangler has created. The vault has the last ones, in one
// value for each kind. No data depends on that value: without it, an empty store is only unlisted.
const (
	createdPrefix = "stores/"
	createdBytes  = 128 << 10 // of one value; the oldest entries make room
	maxListed     = 10_000    // stores of a kind that are found by their data
)

// store is a database, a namespace, a bucket or a queue.
type store struct {
	Key     string   `json:"key"`
	Name    string   `json:"name"`
	Created int64    `json:"created"`           // Unix milliseconds; 0: not by Wrangler
	Workers []string `json:"workers,omitempty"` // those of the deployers that have created it

	isBound bool // by a version that is kept
	isShown bool // to the request's token
}

// findScope returns nil unless the sender is a deployer.
func (q *request) findScope() *plan.Scope {
	if q.token.Role != tcp.RoleDeployer {
		return nil
	}
	return &plan.Scope{Workers: q.token.Workers}
}

// readWholeTable also has the Workers that the sender may not see.
func (s *Server) readWholeTable(ctx context.Context) (*plan.Table, error) {
	t, _, err := deploy.List(ctx, s.Node)
	return cmp.Or(t, new(plan.Table)), err
}

// listStores returns the stores of a kind that the sender may see, sorted by their names.
func (s *Server) listStores(q *request, kind binding.Kind) ([]*store, error) {
	all, err := s.listAllStores(q, kind, true)
	return slices.DeleteFunc(all, func(st *store) bool { return !st.isShown }), err
}

// listAllStores includes those that the sender may not see. searches adds the stores that only have
// data, which asks every shard.
func (s *Server) listAllStores(q *request, kind binding.Kind, searches bool) ([]*store, error) {
	t, err := s.readWholeTable(q.Context())
	if err != nil {
		return nil, err
	}
	created, _, err := s.readCreated(q.Context(), kind)
	if err != nil {
		return nil, err
	}
	var used []string
	if searches {
		if used, err = s.listUsedKeys(q.Context(), kind); err != nil {
			return nil, err
		}
	}

	all := mergeStores(t, kind, created, used)
	scope := q.findScope()
	for _, st := range all {
		object := kind.Class() + "/" + st.Key
		claim := t.FindClaim(scope, object)
		st.isShown = scope == nil || claim == plan.Own || claim == plan.Unbound &&
			(slices.ContainsFunc(st.Workers, scope.Has) || slices.Contains(q.token.Stores, object))
	}
	return all, nil
}

func mergeStores(t *plan.Table, kind binding.Kind, created []store, used []string) []*store {
	byKey := map[string]*store{}
	add := func(key string) *store {
		if byKey[key] == nil {
			byKey[key] = &store{Key: key, Name: key}
			if kind == binding.KV {
				byKey[key].Name = binding.StoreTitle(key)
			}
		}
		return byKey[key]
	}
	for _, key := range used {
		add(key)
	}

	bound := t.ListBound(kind)
	if kind == binding.Queue {
		bound = append(bound, t.ListBound(binding.Consumer)...)
	}
	for _, b := range slices.Backward(bound) { // the newest name counts
		st := add(b.Target)
		st.isBound = true
		if _, isID := binding.NormalizeID(st.Key); isID && b.Export != "" {
			st.Name = b.Export
		}
	}

	for _, c := range created {
		// A provisioned namespace gets its key only from the upload that binds it.
		for key := range byKey {
			if kind == binding.KV && byKey[c.Key] == nil && binding.StoreTitle(key) == c.Name {
				c.Key = key
			}
		}
		st := add(c.Key)
		c.isBound = st.isBound
		*st = c
	}
	return slices.SortedFunc(maps.Values(byKey), func(a, b *store) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Key, b.Key))
	})
}

func (s *Server) listUsedKeys(ctx context.Context, kind binding.Kind) (keys []string, _ error) {
	cluster := ops.New(s.Node, []string{""}, storeLookTime)
	next := ops.ObjectsRequest{Class: kind.Class()}
	for {
		page, err := cluster.Objects(ctx, next)
		if err != nil {
			return nil, err
		}
		for _, o := range page.Objects {
			keys = append(keys, o.Key)
		}
		next.Cursor = page.Cursor
		if next.Cursor == "" || len(keys) >= maxListed {
			return keys, nil
		}
	}
}

// readCreated returns the oldest store first.
func (s *Server) readCreated(ctx context.Context,
	kind binding.Kind) (all []store, version uint64, _ error) {
	e, err := s.Vault.GetLatest(ctx, createdPrefix+kind.Class())
	if err != nil || e == nil {
		return nil, 0, err
	}
	err = json.Unmarshal(e.Value, &all)
	return all, e.Version, err
}

// noteCreated records a store, and returns the record. One that exists keeps its time.
func (s *Server) noteCreated(ctx context.Context, kind binding.Kind, st store) (*store, error) {
	for range maxConflicts {
		all, version, err := s.readCreated(ctx, kind)
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(all, func(o store) bool { return o.Key == st.Key }); i >= 0 {
			st.Created = all[i].Created
			workers := slices.Concat(st.Workers, all[i].Workers)
			st.Workers = slices.Compact(slices.Sorted(slices.Values(workers)))
			all = slices.Delete(all, i, i+1)
		}

		all = append(all, st)
		value, _ := json.Marshal(all) // it has only strings and numbers
		for len(value) > createdBytes && len(all) > 1 {
			all = all[1:]
			value, _ = json.Marshal(all)
		}
		_, swapped, err := s.Vault.Swap(ctx, createdPrefix+kind.Class(), version, value)
		if err != nil || swapped {
			return &st, err
		}
	}
	return nil, errors.New("too many others are created at once; try again")
}
