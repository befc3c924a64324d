package plan

import "fmt"

// A process that starts gets the table in one response of at most 32 MiB, with up to 10 MiB of
// names and announcements. With a larger table, it could run no Worker. New Workers are refused
// well before that, so that those which exist can still be deployed.
const (
	maxBytesToAdd  = 12 << 20
	maxBytesToGrow = 20 << 20
)

// checkCapacity never refuses a rollback, or a change that frees room.
func (d *draft) checkCapacity() error {
	const remedy = "undeploy those that you no longer need"
	size := d.c.WorkerBytes
	count := len(d.table.Workers)
	isNew := d.table.Workers[d.c.Worker] == nil
	grows := d.c.Kind == KindDeploy || d.c.Kind == KindPutSecret || d.c.Kind == KindBulkSecrets

	switch {
	case d.Alone, !grows:
		return nil
	case isNew && count >= MaxWorkers:
		return fmt.Errorf("a cluster has at most %d Workers; %s", MaxWorkers, remedy)
	case isNew && size > maxBytesToAdd, size > maxBytesToGrow:
		return fmt.Errorf("the secrets, bindings and histories of all Workers have %d MiB, which "+
			"leaves no room; %s", size>>20, remedy)
	}
	return nil
}
