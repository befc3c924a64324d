package main

import (
	_ "embed"
	"slices"
	"strings"
)

var (
	//go:embed workerd/compute.js
	computeJS []byte
	//go:embed workerd/resvg.js
	resvgJS []byte
	//go:embed workerd/requests.js
	requestsJS []byte
	//go:embed workerd/shop.js
	shopJS []byte
)

var computePackages = []string{"@resvg/resvg-wasm@2.6.2", "bcryptjs@3.0.2", "hono@5.0.5",
	"react@19.2.1", "react-dom@19.2.1", "yjs@13.6.27", "zod@4.1.13"}

// The engines, which are the columns of --compute.
const (
	onQuickJS = "quickjs"
	onV8      = "v8"
	onWorkerd = "workerd"
)

var computeEngines = []string{onQuickJS, onV8, onWorkerd}

// project is a Worker of --compute, --parts or --operations. Each gets new servers.
type project struct {
	name    string
	code    []byte
	classes map[string]string // by the name in env
	wasm    bool
	// stores has more fields for its Wrangler file. workerd alone has no stores, so such a project
	// runs under Wrangler.
	stores string
	// lacksPeer leaves workerd out.
	lacksPeer bool
	// loads binds a Worker loader as LOADER, and the entrypoint Echo as SERVICE. The last release
	// has no loaders, so it is left out.
	loads bool
	rows  []computation
}

// computation is a row of a project, and a path of its Worker.
type computation struct {
	name, what string
	// batch is the number of repetitions in one request, so that HTTP does not count. With zero,
	// the warm-up finds a number for each server.
	batch int
	body  string
	// object and method, if set, are called below /v1/objects/, where a node runs no Worker.
	object, method string
	// warmups multiplies --warmup. V8 compiles a function only after many calls, so a row needs
	// longer if it calls each function once per request. Zero means one.
	warmups int
	// wakes has each database read before each round. A server evicts its objects while the others
	// take their turns, and the round would measure their activation.
	wakes bool
	// slow gives QuickJS a single repetition, because that takes seconds.
	slow bool
	// callers, unless it is zero, is the number of concurrent callers.
	callers int
	// counts says that the answers count a caller's requests. Each caller has an object of its own.
	counts bool
	// bundle, unless it is zero, has the row start a new Worker with so many bytes of code.
	bundle int
	// paced also has single requests timed, each on an idle server.
	paced bool
}

var counterProject = project{name: "counter", code: workerJS,
	classes: map[string]string{"counters": "Counter"},
	rows: []computation{{name: "counter", what: "request: increment a counter, 32 at a time",
		batch: 1, warmups: 3, callers: 32, counts: true}}}

var projects = []project{
	{name: "libraries", code: computeJS, rows: []computation{
		{name: "hono", what: "a request through Hono and Zod, ten items, including HTTP", batch: 1,
			warmups: 2,
			body: "[" + strings.Repeat(`{"name":"tea","count":2},`, 9) +
				`{"name":"cup","count":1}]`},
		{name: "json", what: "parse and write 100 KB of JSON", batch: 30},
		{name: "update", what: "Yjs: make one update, and apply it", batch: 1000},
		{name: "load", what: "Yjs: load a document with 10,000 entries", batch: 2},
		{name: "react", what: "React: renderToString of 200 rows", batch: 30},
		{name: "bcrypt", what: "bcryptjs: one hash at cost 10", batch: 1, slow: true},
		{name: "pbkdf2", what: "crypto.subtle: PBKDF2 with SHA-256, 100,000 rounds", batch: 2},
	}},
	{name: "resvg", code: resvgJS, wasm: true, rows: []computation{
		{name: "resvg", what: "WebAssembly: resvg makes a PNG", batch: 1},
	}},
	{name: "requests", code: requestsJS, classes: map[string]string{"Doc": "Doc"},
		rows: []computation{
			{name: "page", what: "request: SQL in an object, then React", batch: 1, warmups: 3},
			{name: "edit", what: "request: an object loads, edits and saves a Yjs document",
				batch: 1, warmups: 2},
			{name: "reads", what: "request: an object reads its storage 100 times", batch: 1},
		}},
	{name: "shop", code: shopJS, classes: map[string]string{"Shop": "Shop"},
		rows: []computation{
			{name: "hello", what: "request: a constant response, 32 at a time", batch: 1, callers: 32},
			{name: "app", what: "request: Hono, two reads and a write with SQL, 32 at a time",
				batch: 1, warmups: 5, callers: 32, body: `{"product":7,"count":2}`},
		}},
	counterProject,
}

// isolateRow names the two rows on new isolates.
const isolateRow = "isolate"

func (p project) rowNames() (names []string) {
	for _, c := range p.rows {
		names = append(names, c.name)
	}
	return names
}

// only returns p with the named rows.
func (p project) only(names []string) project {
	p.rows = slices.DeleteFunc(slices.Clone(p.rows),
		func(c computation) bool { return !slices.Contains(names, c.name) })
	return p
}

func listComputeRows() (names []string) {
	for _, p := range projects {
		names = append(names, p.rowNames()...)
	}
	return append(names, isolateRow)
}
