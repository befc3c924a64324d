package wranglerapi

import (
	"cmp"
	"fmt"
	"net/http"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/kv"
	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/node/access"
)

// listContentRoutes returns the endpoints with which a framework fills its stores before it deploys,
// as OpenNext does with its cache. The node that gets a call checks whether the store is the token's.
func (s *Server) listContentRoutes() []route {
	return []route{
		{pattern: "PUT " + account + "/r2/buckets/{bucket}/objects/{key...}", right: access.Deploy,
			answer: s.putFile},
		{pattern: "PUT " + account + "/storage/kv/namespaces/{namespace}/bulk", right: access.Deploy,
			answer: s.putKeys},
	}
}

func (s *Server) putFile(q *request) (any, error) {
	if q.Header.Get("Cf-R2-Jurisdiction") != "" {
		return nil, errJurisdiction
	}
	f, err := describeFile(q.PathValue("key"), q.Header)
	if err != nil {
		return nil, err
	}
	// The file passes in pieces, so its size does not count.
	if err := s.intake.reserve(q, leastWeight); err != nil {
		return nil, err
	}

	bucket := r2.Client{Objects: q.client, Bucket: q.PathValue("bucket")}
	stored, err := bucket.Put(q.Context(), f, q.Body)
	if err != nil {
		return nil, fmt.Errorf("cannot store %.200s: %w", f.Key, err)
	}
	return map[string]any{"key": stored.Key, "etag": stored.ETag}, nil
}

// describeFile returns a file with the metadata of a request.
func describeFile(key string, h http.Header) (r2.File, error) {
	f := r2.File{Key: key, HTTP: map[string]string{}, StorageClass: h.Get("Cf-R2-Storage-Class")}
	for header, field := range map[string]string{"Content-Type": "contentType",
		"Cache-Control": "cacheControl", "Content-Disposition": "contentDisposition",
		"Content-Encoding": "contentEncoding", "Content-Language": "contentLanguage"} {
		if value := h.Get(header); value != "" {
			f.HTTP[field] = value
		}
	}

	text := h.Get("Expires")
	if text == "" {
		return f, nil
	}
	for _, layout := range []string{time.RFC3339, http.TimeFormat, time.DateOnly} {
		if at, err := time.Parse(layout, text); err == nil {
			f.Expires = new(at.UnixMilli())
			return f, nil
		}
	}
	return f, fmt.Errorf("cannot read --expires %.60q; write 2030-01-31T12:00:00Z", text)
}

// putKeys reads all keys first, so a request with an invalid one changes nothing.
func (s *Server) putKeys(q *request) (any, error) {
	key, err := s.findNamespaceKey(q)
	if err != nil {
		return nil, err
	}
	if err := s.intake.reserve(q, maxForm); err != nil {
		return nil, err
	}

	batches, count := make([]kv.Batch, 1), 0
	for e, err := range kv.NewBulkReader(http.MaxBytesReader(q.w, q.Body, maxForm)).ReadEntries() {
		if err != nil {
			return nil, fmt.Errorf("cannot read the keys, of which a request takes %d MiB: %v; "+
				"`ringfence kv bulk put` takes any amount", maxForm>>20, err)
		}
		if e.HasExpired(time.Now().Unix()) {
			continue
		}
		for !batches[len(batches)-1].Add(e) {
			batches = append(batches, kv.Batch{})
		}
		count++
	}

	namespace := q.client.Object(binding.ClassKV, key)
	for _, b := range batches {
		if err := stores.Change(q.Context(), namespace, "Put", b.Entries, nil); err != nil {
			return nil, fmt.Errorf("cannot write all keys: %w", err)
		}
	}
	return map[string]any{"successful_key_count": count, "unsuccessful_keys": []string{}}, nil
}

// findNamespaceKey refuses a placeholder, under which the keys would not reach the Worker's store.
func (s *Server) findNamespaceKey(q *request) (string, error) {
	given := q.PathValue("namespace")
	id, _ := binding.NormalizeID(given)
	if !binding.IsRealID(given) {
		return "", fmt.Errorf("cannot find the namespace: its ID %.100q is a placeholder; take the "+
			"one that `wrangler kv namespace create` prints, or use `ringfence kv bulk`", given)
	}

	all, err := s.listStores(q, binding.KV)
	if err != nil {
		return "", err
	}
	return cmp.Or(findByID(all, binding.KV, id), &store{Key: id}).Key, nil
}
