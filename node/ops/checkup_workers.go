package ops

// WorkersStatus is what a process with --workers says of itself. Readers see it, so it has no text
// that a Worker's code has made.
type WorkersStatus struct {
	Deployment uint64 `json:"deployment"` // the number of the one that it runs
	// Behind says that it has been unable to ask for a newer one, or to fetch it, for a while.
	Behind         bool   `json:"behind,omitempty"`
	IsolatesBroken uint64 `json:"isolates_broken"`
	// WaitUntilCut and StreamsCut count the promises and streams that were cut off unfinished.
	WaitUntilCut uint64 `json:"wait_until_cut,omitempty"`
	StreamsCut   uint64 `json:"streams_cut,omitempty"`
	// Loaded, Unloadable and Breaking name running versions, as in "version ID of WORKER". Loaded
	// is empty for a gateway.
	Loaded     []string `json:"loaded,omitempty"`
	Unloadable []string `json:"unloadable,omitempty"`
	Breaking   []string `json:"breaking,omitempty"`

	Memory   WorkersMemory   `json:"memory,omitzero"`
	Isolates WorkersIsolates `json:"isolates,omitzero"`
	Triggers WorkersTriggers `json:"triggers,omitzero"`
	// NoToken says that a node serves the admin API without a token.
	NoToken bool `json:"no_token,omitempty"`
	// Exposed is the Worker that answers visitors despite workers_dev = false, if one is known to.
	Exposed string `json:"exposed,omitempty"`
	// Progress has an entry for each Worker.
	Progress map[string]WorkerProgress `json:"progress,omitempty"`
	// While a running version uses V8, NodeJS is the version of Node.js, or NoV8 says what it
	// lacks.
	NodeJS string `json:"nodejs,omitempty"`
	NoV8   string `json:"no_v8,omitempty"`
	// NoSandbox says why loaded code cannot be confined, while a running version binds a loader.
	NoSandbox string `json:"no_sandbox,omitempty"`
	// Uploaded names the classes with objects from Cloudflare that await their Worker.
	Uploaded []string `json:"uploaded,omitempty"`
	// InterruptedRemovals names the Workers whose undeploy --delete-data must be repeated.
	InterruptedRemovals []string `json:"interrupted_removals,omitempty"`
	// MissingSecrets has the secrets that an import has left without a value, by Worker.
	MissingSecrets map[string][]string `json:"missing_secrets,omitempty"`
	// UnservedEmail comes only from the owner of the table of deployments.
	UnservedEmail []UnservedEmail `json:"unserved_email,omitempty"`
	// Heavy names the Workers on QuickJS that have recently spent seconds in long steps.
	Heavy []string `json:"heavy,omitempty"`
	// Email is zero without --email-domains.
	Email WorkersEmail `json:"email,omitzero"`
}

// WorkerProgress is what has become of the instances of one Worker's objects.
type WorkerProgress struct {
	Older int `json:"older,omitempty"` // objects that still run code which was replaced
	// CutOff counts the instances that have ended with work, by the setting that avoids it.
	CutOff map[string]uint64 `json:"cut_off,omitempty"`
}

// WorkersIsolates is the state of the isolates of a process.
type WorkersIsolates struct {
	Open         int      `json:"open"`
	Apart        int      `json:"apart"`     // those for slow objects and for culprits
	Instances    int      `json:"instances"` // objects and requests
	LargestBytes int      `json:"largest_bytes"`
	Evicted      uint64   `json:"evicted"`            // idle instances, so far
	WaitSeconds  float64  `json:"wait_seconds"`       // of all steps for their isolates
	Holders      []string `json:"holders,omitempty"`  // their steps have run for seconds
	Culprits     []string `json:"culprits,omitempty"` // objects, if isolates keep breaking
	// Unsupported has the missing features and ignored options that running versions have used,
	// each with its position in the source. Secrets and quoted values are left out.
	Unsupported []string `json:"unsupported,omitempty"`

	// The other fields leave out the code that Workers have loaded.
	Loaded       int    `json:"loaded,omitempty"` // its child processes
	Loads        uint64 `json:"loads,omitempty"`
	LoadsFailed  uint64 `json:"loads_failed,omitempty"`
	LoadsRefused uint64 `json:"loads_refused,omitempty"`
}

// WorkersMemory is the state of the budget of --workers-budget.
type WorkersMemory struct {
	Budget   int            `json:"budget"`
	Bytes    map[string]int `json:"bytes"`              // by their use, such as "isolates"
	Waiting  int            `json:"waiting"`            // operations that wait for room
	Refused  uint64         `json:"refused"`            // operations, so far
	Refusing bool           `json:"refusing,omitempty"` // one was refused in the last minutes

	CacheHits    uint64 `json:"cache_hits,omitempty"` // matches of the Cache API, so far
	CacheMisses  uint64 `json:"cache_misses,omitempty"`
	CacheDropped uint64 `json:"cache_dropped,omitempty"` // responses for which it had no room
}
