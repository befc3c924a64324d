package program

// Memory is the state of the memory budget of a process's Workers.
type Memory struct {
	Budget   int
	Bytes    map[string]int // by their use, such as "isolates"
	Waiting  int            // operations that wait for room
	Refused  uint64         // operations, so far
	Refusing bool           // one was refused in the last minutes

	CacheHits, CacheMisses uint64 // matches of the Cache API, so far
	CacheDropped           uint64 // responses for which it had no room
}

// Isolates is the state of the isolates of a process.
type Isolates struct {
	Open         int
	Apart        int // those for slow objects and for culprits
	Instances    int // objects and requests
	LargestBytes int
	Evicted      uint64   // idle instances, so far
	WaitSeconds  float64  // of all steps for their isolates
	Holders      []string // their steps have run for seconds
	Culprits     []string // objects, if isolates keep breaking
	Unsupported  []string // missing features and ignored options that running versions have used

	// The other fields leave out the isolates of loaded code. The counts are since the start.
	Loaded       int    // its child processes
	Loads        uint64 // children that were given code
	LoadsFailed  uint64 // those whose code did not load or exceeded a limit, or that were killed
	LoadsRefused uint64 // calls that found no place for a child
}
