package main

import (
	_ "embed"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

//go:embed workerd/operations.js
var operationsJS []byte

const operationStores = `
	"kv_namespaces": [{"binding": "KV", "id": "kv"}],
	"r2_buckets": [{"binding": "R2", "bucket_name": "files"}],
	"d1_databases": [{"binding": "DB", "database_name": "db", "database_id": "db"}],
	"workflows": [{"binding": "STEPS", "name": "steps", "class_name": "Steps"}],
	"queues": {
		"producers": [{"binding": "JOBS", "queue": "jobs"},
			{"binding": "UNREAD", "queue": "unread"}],
		"consumers": [{"queue": "jobs", "max_batch_size": 100, "max_batch_timeout": 0}]}`

// slowOperation runs only if it is named, because creating its databases takes minutes.
const slowOperation = "databases/50000"

// operationProjects has the rows of --operations, which are named NAME/SIZE.
var operationProjects = []project{
	newOperations("",
		inSizes("insert", "rows inserted in transactionSync", 10, 1000),
		inSizes("update", "updates in one event", 1, 100),
		inSizes("select", "rows of a SELECT", 10, 10_000),
		inSizes("getRows", "objects in a storage.get", 10, 1000),
		inSizes("putRows", "objects in a storage.put", 10, 1000),
		inSizes("putBytes", "bytes in a storage.put", 100, 1e6),
		inSizes("list", "keys of a storage.list", 10, 1000),
		inSizes("rpcBytes", "bytes echoed by RPC", 100, 1e6),
		inSizes("rpcRows", "objects echoed by RPC", 10, 1000),
		inSizes("fetchBytes", "bytes echoed by stub.fetch", 100, 1e6),
		overHTTP("httpEcho", "bytes echoed by a Go class over HTTP", "BenchCounter", "Echo"),
		overHTTP("httpWrite", "bytes stored by a Go class over HTTP", "BenchTwin", "Write"),
		inSizes("pattern", "routes tested by URLPattern", 2, 20),
		inSizes("currency", "amounts for Intl.NumberFormat", 1),
		inSizes("collate", "names sorted by localeCompare", 10, 1000),
		inSizes("parse", "bytes for JSON.parse", 1000, 1e6),
		inSizes("stringify", "bytes from JSON.stringify", 1000, 1e6),
		inSizes("clone", "objects in a structuredClone", 10, 10_000),
		inSizes("encode", "characters for TextEncoder", 100, 1e6),
		inSizes("base64", "characters through btoa and atob", 100, 1e6),
		inSizes("headers", "Headers made and listed", 3, 30),
		inSizes("query", "URLSearchParams parsed and written", 3, 100),
		inSizes("form", "bytes in the file of a parsed form", 100, 1e6),
		inSizes("rewrite", "links changed by HTMLRewriter", 10, 1000),
		inSizes("read", "chunks read from a ReadableStream", 1, 1000),
		inSizes("transform", "chunks through a TransformStream", 1, 1000),
		inSizes("gzip", "bytes through gzip and back", 1000, 1e6),
		inSizes("digest", "bytes for SHA-256", 100, 1e6),
		inSizes("hmac", "bytes for HMAC", 100, 1e6),
		inSizes("encrypt", "bytes for AES-GCM", 100, 1e6),
		inSizes("verify", "bytes verified by ECDSA", 100, 1e6),
		[]computation{{name: "start/2000000", what: "bytes of code in a new Worker", batch: 1,
			bundle: 2e6}},
	),
	newOperations(operationStores,
		inSizes("kvGet", "bytes in a KV get", 100, 1e6),
		inSizes("kvPut", "bytes in a KV put", 100, 1e6),
		inSizes("kvList", "keys of a KV list", 10, 1000),
		inSizes("r2Get", "bytes in an R2 get", 1000, 1e7),
		inSizes("r2Put", "bytes in an R2 put", 1000, 1e7),
		inSizes("r2List", "files of an R2 list", 10, 1000),
		inSizes("d1Query", "rows of a D1 query", 1, 10_000),
		inSizes("d1Batch", "updates in a D1 batch", 2, 100),
		inSizes("queueSend", "bytes sent to a queue", 100, 100_000),
		inSizes("queueBatch", "messages in a sendBatch", 2, 100),
		inSizes("queueDelivery", "messages sent and delivered", 1, 100),
		inSizes("workflow", "steps in a run of a workflow", 1, 50),
	),
	loadersAndFacets(),
	manyDatabases(50), manyDatabases(5000), manyDatabases(50_000),
}

func newOperations(stores string, rows ...[]computation) project {
	return project{name: "operations", code: operationsJS, stores: stores,
		classes: map[string]string{"BENCH": "Bench"}, rows: slices.Concat(rows...)}
}

func loadersAndFacets() project {
	p := newOperations("",
		[]computation{{name: "load/1", what: "new Workers loaded and called", batch: 1,
			paced: true}},
		inSizes("loadedCall", "calls of one stub of a loaded Worker", 1, 100),
		inSizes("serviceCall", "calls of a service binding", 1, 100),
		inSizes("facetCall", "calls of a facet in one event", 1, 100),
	)
	p.loads = true
	return p
}

func inSizes(name, what string, sizes ...int) (rows []computation) {
	for _, size := range sizes {
		rows = append(rows, computation{name: fmt.Sprint(name, "/", size), what: what})
	}
	return rows
}

// overHTTP returns the rows of a method that takes bytes.
func overHTTP(name, what, class, method string) (rows []computation) {
	for _, size := range []int{100, 1e6} {
		data := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(data) // never fails

		c := inSizes(name, what, size)[0]
		c.object, c.method = fmt.Sprint(class, "/", name, size), method
		c.body = strconv.Quote(base64.StdEncoding.EncodeToString(data))
		c.batch = 1
		c.counts = method == "Write"
		rows = append(rows, c)
	}
	return rows
}

// manyDatabases is a project of its own, so that its servers' peak memory belongs to it.
func manyDatabases(n int) project {
	p := newOperations("", inSizes("databases", "databases, of which one is read", n))
	p.rows[0].wakes = true
	p.lacksPeer = p.rows[0].name == slowOperation // workerd would need three files for each
	return p
}

func listOperationRows() (names []string) {
	for _, p := range operationProjects {
		names = append(names, p.rowNames()...)
	}
	return names
}

// expandSizes replaces each NAME with its rows NAME/SIZE. No names mean all. Neither includes
// slowOperation.
func expandSizes(names, all []string) (rows []string) {
	usual := slices.DeleteFunc(slices.Clone(all),
		func(row string) bool { return row == slowOperation })
	if len(names) == 0 {
		return usual
	}

	for _, name := range names {
		sizes := slices.DeleteFunc(slices.Clone(usual),
			func(row string) bool { return !strings.HasPrefix(row, name+"/") })
		if len(sizes) == 0 {
			sizes = []string{name}
		}
		rows = append(rows, sizes...)
	}
	return rows
}
