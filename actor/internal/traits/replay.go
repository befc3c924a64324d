package traits

import "context"

// Replayer runs a flow's function over a copy of the run of this key, and begins no step. storage
// has the run's encoded values, and stateVersion is the version in which they are stored.
type Replayer func(ctx context.Context, key string, stateVersion int,
	storage map[string][]byte) Replay

// Replay is the result of a Replayer.
type Replay struct {
	Active   bool   // the run has started and not ended; otherwise nothing was replayed
	WasStuck bool   // it has a Problem, but is already stuck at that step
	Version  int    // of the code that started the run
	Step     string // where the replay has ended
	Problem  string // why the run cannot go on as before; empty: it can
	// Warnings are about stored fields that the run would go on without.
	Warnings []string
	// Renamed is the first of the Warnings about a field that this build may have renamed.
	Renamed string
}
