package main

import "slices"

// workerWorkloads are the common requests of a Worker that calls objects.
var workerWorkloads = []string{"js", "sql", "sql-read", "sql-many"}

// oneNodeWorkloads add the lone caller, who on three nodes mostly waits for the other copies.
var oneNodeWorkloads = append([]string{"js-lone"}, workerWorkloads...)

// comparisons are the blocks that set Ringfence beside other systems. Each can be measured alone,
// so a change to Ringfence does not require running every peer again.
var comparisons = []string{"peers", "release", "workers", "one-node", "minute"}

// compares reports whether a block has the row of a system in a workload.
func compares(block, system, workload string) bool {
	isWorker := slices.Contains(workerWorkloads, workload)
	isOther := !isWorker && workload != minuteWorkload

	switch block {
	case "peers":
		return isOther && system != releaseName && system != oneNodeName
	case "release":
		return isOther && (system == ringfenceName || system == releaseName)
	case "workers":
		return isWorker && system != oneNodeName
	case "one-node":
		return slices.Contains(oneNodeWorkloads, workload) &&
			(system == oneNodeName || system == workerdName)
	case "minute":
		return workload == minuteWorkload
	}
	return false
}

// rowsOf returns the rows of a block, or none if the block was not chosen.
func (r *report) rowsOf(block string) []row {
	if !slices.Contains(r.Blocks, block) {
		return nil
	}

	rows := r.Rows
	if block == "one-node" {
		rows = r.OneNode
	}
	return slices.DeleteFunc(slices.Clone(rows),
		func(w row) bool { return !compares(block, w.System, w.Workload) })
}
