package wranglerapi

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// listStoreRoutes returns the endpoints that create and list stores.
func (s *Server) listStoreRoutes() []route {
	const (
		databases  = account + "/d1/database"
		namespaces = account + "/storage/kv/namespaces"
		buckets    = account + "/r2/buckets"
		queues     = account + "/queues"
	)
	return []route{
		{pattern: "POST " + databases, right: access.Deploy, answer: s.postDatabase},
		{pattern: "GET " + databases, right: access.Watch,
			answer: s.answerList(binding.D1, describeDatabase)},
		{pattern: "POST " + namespaces, right: access.Deploy, answer: s.postNamespace},
		{pattern: "GET " + namespaces, right: access.Watch,
			answer: s.answerList(binding.KV, describeNamespace)},
		{pattern: "GET " + namespaces + "/{namespace}", right: access.Watch,
			answer: s.getNamespace},
		{pattern: "POST " + buckets, right: access.Deploy, answer: s.postBucket},
		{pattern: "GET " + buckets, right: access.Watch, answer: s.getBuckets},
		{pattern: "GET " + buckets + "/{bucket}", right: access.Deploy, answer: getBucket},
		{pattern: "POST " + queues, right: access.Deploy, answer: s.postQueue},
		{pattern: "GET " + queues, right: access.Watch, answer: s.getQueues},
	}
}

// createStore succeeds for an existing store that no Worker binds, unlike Cloudflare. Wrangler
// provisions a binding again after a refused upload or a deleted Worker, and needs the same store.
func (s *Server) createStore(q *request, kind binding.Kind, key, name string) (*store, error) {
	for _, text := range []string{name, key} {
		if err := (actor.ID{Class: kind.Class(), Key: text}).Validate(); err != nil {
			return nil, fmt.Errorf("cannot create the store %.100q: %w", name, err)
		}
	}
	if q.Header.Get("Cf-R2-Jurisdiction") != "" {
		return nil, errJurisdiction
	}

	st := store{Key: key, Name: name, Created: time.Now().UnixMilli()}
	t, err := s.readWholeTable(q.Context())
	if err != nil {
		return nil, err
	}
	if scope := q.findScope(); scope != nil {
		if t.FindClaim(scope, kind.Class()+"/"+key) == plan.Foreign {
			return nil, forbid("cannot create %s: another Worker uses it; choose another name",
				name)
		}
		st.Workers = scope.Workers
	}
	if err := checkUnbound(q, t, kind, st); err != nil {
		return nil, err
	}

	created, err := s.noteCreated(q.Context(), kind, st)
	if err != nil {
		return nil, fmt.Errorf("cannot create %s: %w", name, err)
	}
	return created, nil
}

var errJurisdiction = errors.New("cannot create the store: Ringfence has no jurisdictions, and " +
	"keeps data where its nodes are; remove that setting")

// answerList returns the answer to a request for a page of stores.
func (s *Server) answerList(kind binding.Kind,
	describe func(*store) map[string]any) func(*request) (any, error) {
	return func(q *request) (any, error) {
		stores, err := s.listStores(q, kind)
		all := []any{}
		for _, st := range stores {
			if strings.Contains(st.Name, q.URL.Query().Get("name")) {
				all = append(all, describe(st))
			}
		}
		return selectPage(q, all), err
	}
}

// selectPage puts all on the first page if the request names no size.
func selectPage(q *request, all []any) []any {
	page, _ := strconv.Atoi(q.URL.Query().Get("page")) // without a number, the default holds
	size, _ := strconv.Atoi(q.URL.Query().Get("per_page"))
	if size < 1 || size > len(all) {
		size = len(all)
	}
	start := min((min(max(page, 1), len(all)+1)-1)*size, len(all))
	return all[start:min(start+size, len(all))]
}

// formatCreated returns "" for a store that has begun with its first use.
func (st *store) formatCreated() string {
	if st.Created == 0 {
		return ""
	}
	return formatMillis(st.Created)
}

func describeDatabase(st *store) map[string]any {
	return map[string]any{"uuid": binding.StoreID(binding.D1, st.Key), "name": st.Name,
		"created_at": st.formatCreated(), "version": "production"}
}

func (s *Server) postDatabase(q *request) (any, error) {
	var body struct{ Name, Jurisdiction string }
	if err := q.readJSON(&body); err != nil {
		return nil, err
	}
	if body.Jurisdiction != "" {
		return nil, errJurisdiction
	}

	known, err := s.listStores(q, binding.D1)
	if err != nil {
		return nil, err
	}
	key := body.Name
	if db := findNamed(known, body.Name); db != nil {
		key = db.Key
	}
	db, err := s.createStore(q, binding.D1, key, body.Name)
	if err != nil {
		return nil, err
	}

	return describeDatabase(db), nil
}

func describeNamespace(st *store) map[string]any {
	return map[string]any{"id": binding.StoreID(binding.KV, st.Key), "title": st.Name,
		"supports_url_encoding": true}
}

// postNamespace makes the ID the key, because a Wrangler file has no field for the title.
func (s *Server) postNamespace(q *request) (any, error) {
	var body struct{ Title string }
	if err := q.readJSON(&body); err != nil {
		return nil, err
	}
	st, err := s.createStore(q, binding.KV, binding.DeriveID(binding.KV, body.Title), body.Title)
	if err != nil {
		return nil, err
	}
	return describeNamespace(st), nil
}

func (s *Server) getNamespace(q *request) (any, error) {
	all, err := s.listStores(q, binding.KV)
	if err != nil {
		return nil, err
	}
	id, _ := binding.NormalizeID(q.PathValue("namespace"))
	if st := findByID(all, binding.KV, id); st != nil {
		return describeNamespace(st), nil
	}
	return nil, refuseMissing("namespace", q.PathValue("namespace"), "kv namespace")
}

func describeBucket(st *store) map[string]any {
	return map[string]any{"name": st.Name, "creation_date": st.formatCreated()}
}

func (s *Server) postBucket(q *request) (any, error) {
	var body struct{ Name, StorageClass string }
	if err := q.readJSON(&body); err != nil {
		return nil, err
	}
	if cmp.Or(body.StorageClass, "Standard") != "Standard" {
		return nil, fmt.Errorf("cannot create %.100s: Ringfence has one storage class; remove "+
			"--storage-class", body.Name)
	}
	st, err := s.createStore(q, binding.R2, body.Name, body.Name)
	if err != nil {
		return nil, err
	}
	return describeBucket(st), nil
}

func (s *Server) getBuckets(q *request) (any, error) {
	all, err := s.answerList(binding.R2, describeBucket)(q)
	return map[string]any{"buckets": all}, err
}

// getBucket finds every bucket, because a bucket exists once it is bound.
func getBucket(q *request) (any, error) {
	return describeBucket(&store{Name: q.PathValue("bucket")}), nil
}

// describeQueue shows the producers and the consumer among the Workers of t.
func describeQueue(t *plan.Table, st *store) map[string]any {
	list := func(kind binding.Kind) []map[string]string {
		all := []map[string]string{}
		for _, b := range t.ListBound(kind) {
			isListed := len(all) > 0 && all[len(all)-1]["script"] == b.Worker
			if b.Runs && b.Target == st.Key && !isListed {
				all = append(all, map[string]string{"type": "worker", "script": b.Worker})
			}
		}
		return all
	}
	producers, consumers := list(binding.Queue), list(binding.Consumer)
	for _, c := range consumers {
		c["consumer_id"] = c["script"]
	}

	return map[string]any{"queue_id": hex.EncodeToString([]byte(st.Key)), "queue_name": st.Name,
		"created_on": st.formatCreated(), "modified_on": st.formatCreated(),
		"producers": producers, "producers_total_count": len(producers),
		"consumers": consumers, "consumers_total_count": len(consumers)}
}

func (s *Server) postQueue(q *request) (any, error) {
	var body struct {
		Name         string `json:"queue_name"`
		Jurisdiction string
		Settings     map[string]float64
	}
	if err := q.readJSON(&body); err != nil {
		return nil, err
	}
	if body.Jurisdiction != "" {
		return nil, errJurisdiction
	}
	for key, value := range body.Settings {
		if value != defaultQueueSettings[key] {
			return nil, fmt.Errorf("cannot create %.100s: a queue has no setting %.40s here; "+
				"remove it, and set delivery_delay for the producer in the Wrangler file",
				body.Name, key)
		}
	}

	st, err := s.createStore(q, binding.Queue, body.Name, body.Name)
	if err != nil {
		return nil, err
	}
	return describeQueue(nil, st), nil
}

// defaultQueueSettings has those that some releases of Wrangler send unasked.
var defaultQueueSettings = map[string]float64{"message_retention_period": 4 * 24 * 60 * 60}

// getQueues finds each queue that is asked for by name, because a queue exists once it is bound.
func (s *Server) getQueues(q *request) (any, error) {
	t, _, err := deploy.List(q.Context(), q.client)
	if err != nil {
		return nil, err
	}
	describe := func(st *store) map[string]any { return describeQueue(t, st) }
	names := q.URL.Query()["name"]
	if len(names) == 0 {
		return s.answerList(binding.Queue, describe)(q)
	}

	all := []any{}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		all = append(all, describe(&store{Key: name, Name: name}))
	}
	return all, nil
}
