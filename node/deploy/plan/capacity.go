package plan

import "fmt"

// MaxUpgradedWorkers replaces MaxWorkers once every member runs 0.6.0. An older node runs such a
// table too, but keeps an isolate for each Worker, and counts the events of only some.
const MaxUpgradedWorkers = 512

// A process that starts gets the table in one response of at most 32 MiB, with up to 10 MiB of
// names and announcements. With a larger table, it could run no Worker. New Workers are refused
// well before that, so that those which exist can still be deployed.
const (
	maxBytesToAdd  = 12 << 20
	maxBytesToGrow = 20 << 20
)

// Capacity is what the table's owner knows about the room for a change.
type Capacity struct {
	Upgraded bool // every member runs 0.6.0 or later
	Bytes    int  // of all Workers, as they are stored
}

// checkCapacity never refuses a rollback, or a change that frees room.
func (d *draft) checkCapacity() error {
	const remedy = "undeploy those that you no longer need"
	c := d.c.Capacity
	count := len(d.table.Workers)
	isNew := d.table.Workers[d.c.Worker] == nil
	grows := d.c.Kind == KindDeploy || d.c.Kind == KindPutSecret || d.c.Kind == KindBulkSecrets

	switch {
	case d.Alone, !grows, count < MaxWorkers, count == MaxWorkers && !isNew:
		return nil
	case isNew && !c.Upgraded:
		return fmt.Errorf("a cluster has at most %d Workers until all members run 0.6.0; update "+
			"them, or undeploy a Worker", MaxWorkers)
	case isNew && count >= MaxUpgradedWorkers:
		return fmt.Errorf("a cluster has at most %d Workers; %s", MaxUpgradedWorkers, remedy)
	case isNew && c.Bytes > maxBytesToAdd, c.Bytes > maxBytesToGrow:
		return fmt.Errorf("the secrets, bindings and histories of all Workers have %d MiB, which "+
			"leaves no room; %s", c.Bytes>>20, remedy)
	}
	return nil
}
