package ops

import "time"

// Checkup is one node's own view of the cluster's health.
type Checkup struct {
	Now time.Time `json:"now"` // by the node's clock
	// ClockIsFar says that this clock is far from the members' median, so the node expires nothing.
	ClockIsFar bool `json:"clock_is_far,omitempty"`
	// ClockIsWrong says that the node gives up its shards because of its clock.
	ClockIsWrong bool `json:"clock_is_wrong,omitempty"`
	// CutOff says that the node gives up its shards because it cannot reach one that others reach.
	CutOff bool `json:"cut_off,omitempty"`
	// Slow are the slow ones among this node and its peers, whose own checkups may come too late.
	Slow  []SlowNode `json:"slow,omitempty"`
	Files Files      `json:"files,omitzero"`
	// Unreached are the members that do not answer this node, though they may answer others.
	Unreached []string `json:"unreached"`
	Hot       []Hot    `json:"hot"`
	// OtherClusters count on the same addresses as this one.
	OtherClusters []OtherCluster `json:"other_clusters,omitempty"`
	// Restored says that this node founded its cluster from a restored directory.
	Restored bool `json:"restored,omitempty"`
	// BackupEnded is set if this node lacks --backup, although its cluster has had a backup.
	BackupEnded *EndedBackup `json:"backup_ended,omitempty"`
	// BackupUnset says that this node has neither a backup nor --backup none.
	BackupUnset bool `json:"backup_unset,omitempty"`
	// Insecure says that this node runs with --insecure.
	Insecure bool `json:"insecure,omitempty"`
	// AwaitsImport names one object of this node that is half imported, or whose alarm is held.
	AwaitsImport string `json:"awaits_import,omitempty"`
	// Closed are objects of this node whose rewind has not ended.
	Closed []Closed `json:"closed,omitempty"`
	// Notices are mistakes in the classes, such as a schema step that fails.
	Notices []string `json:"notices,omitempty"`
	// FailedAlarms are those in this node's shards, by class.
	FailedAlarms []FailedAlarms `json:"failed_alarms,omitempty"`
	// DroppedAlarms come only from nodes of 0.7.0, which do not keep failed alarms.
	DroppedAlarms []DroppedAlarm `json:"dropped_alarms,omitempty"`
	Uptime        time.Duration  `json:"uptime_ns,omitempty"`
	Certificates  []Certificate  `json:"certificates,omitempty"`
	Backup        *BackupStatus  `json:"backup,omitempty"` // nil without --backup

	Crowded  []Crowded `json:"crowded,omitempty"` // the worst first
	CPU      CPUQueue  `json:"cpu,omitzero"`
	Backlogs []Backlog `json:"backlogs,omitempty"`
	DueWork  *DueWork  `json:"due_work,omitempty"`

	DelayedMoves []DelayedMove `json:"delayed_moves,omitempty"`
	// Laggards are those of the groups that this node leads.
	Laggards    []Laggard    `json:"laggards,omitempty"`
	Replication *Replication `json:"replication,omitempty"`

	// FailingCount is how much of this node's work has been failing for FailingTime. FailingWork
	// has the sorts that began first.
	FailingCount int           `json:"failing_count,omitempty"`
	FailingWork  []FailingWork `json:"failing_work,omitempty"`
	// Unserved names one object of each class that this node does not know, and whose alarms or
	// schedules are due here.
	Unserved []string `json:"unserved,omitempty"`
	// Synced has the last methods that were synced in the middle, in the shards of this node.
	Synced []SyncedMethod `json:"synced,omitempty"`

	Workers *WorkersStatus `json:"workers,omitempty"` // nil without --workers
	// WorkersUnserved says that this node stores deployments, and runs without --workers.
	WorkersUnserved bool `json:"workers_unserved,omitempty"`
	// Outcomes are those of this node, and of the gateways that report to it.
	Outcomes []ProcessOutcomes `json:"outcomes,omitempty"`

	Web *WebStatus `json:"web,omitempty"` // nil without a web port

	Usage Usage `json:"usage,omitzero"`
}

// Usage is how much of its disk and memory a node uses, in bytes. What is not known is 0.
type Usage struct {
	DiskFree    uint64 `json:"disk_free"`
	DiskTotal   uint64 `json:"disk_total"`
	DiskIsLow   bool   `json:"disk_is_low"`
	Memory      int64  `json:"memory"`       // resident, without child processes
	MemoryLimit int64  `json:"memory_limit"` // of the container, or else of the machine
}

// WebStatus is what a node has found when it tried its own web port.
type WebStatus struct {
	Failure string `json:"failure,omitempty"` // why a request has failed
	// Unordered are names whose first certificate is on its way. Uncovered are those that have
	// none, and get none.
	Unordered []string `json:"unordered,omitempty"`
	Uncovered []string `json:"uncovered,omitempty"`
}

// SlowNode is a node that is alive, but too slow to serve well.
type SlowNode struct {
	Node string `json:"node"`
	// Network and Disk say which is much slower than that of the others, who take over its shards.
	Network bool `json:"network,omitempty"`
	Disk    bool `json:"disk,omitempty"`
	// Narrow is the rate, in bytes per second, at which its links were full while others were much
	// wider. It is 0 unless the node gives up its shards for that.
	Narrow int64 `json:"narrow_bytes_per_second,omitempty"`
	// Recovering says that the signs have gone, but not for long enough.
	Recovering bool `json:"recovering,omitempty"`
	// Far says that its round trips outlast a lease, whether or not the others are quicker.
	Far       bool          `json:"far,omitempty"`
	RoundTrip time.Duration `json:"round_trip_ns"`
	Fsync     time.Duration `json:"fsync_ns"`
	// Hears are nodes that answer it, however late. Only its own checkup has them.
	Hears []string `json:"hears,omitempty"`
}

// Certificate describes a certificate or a token that a node uses; see secure.State.
type Certificate struct {
	Kind      string    `json:"kind"`
	NotBefore time.Time `json:"not_before,omitzero"`
	NotAfter  time.Time `json:"not_after,omitzero"`
	// Expiring says when it expires, if that is soon or past.
	Expiring string `json:"expiring,omitempty"`
	Failed   string `json:"failed,omitempty"` // why the files now on disk are not in use
	// Only a certificate of --acme has these. Its Failed says why the last order has failed.
	Name   string `json:"name,omitempty"`
	Advice string `json:"advice,omitempty"`
}

// FailedAlarms sums up the alarms of one class that were set aside.
type FailedAlarms struct {
	Class   string        `json:"class"`
	Count   int           `json:"count"`
	Partial bool          `json:"partial,omitempty"` // there are more than Count
	Some    []FailedAlarm `json:"some"`
}

// FailedAlarm is an alarm that failed its last retry, or whose class has no handler.
type FailedAlarm struct {
	Object string    `json:"object"`
	At     time.Time `json:"at"`
	Error  string    `json:"error"` // truncated if it is long
}

// DroppedAlarm is a failed alarm that is lost.
type DroppedAlarm struct {
	Object string    `json:"object"`
	At     time.Time `json:"at"`
}

// SyncedMethod is a method that has filled its batch or its outbox, and was synced.
type SyncedMethod struct {
	Object string    `json:"object"`
	Method string    `json:"method"`
	At     time.Time `json:"at"`
}

// Hot is an object that refused calls because too many waited.
type Hot struct {
	Object  string `json:"object"`
	Refused int    `json:"refused"` // in the last five minutes, as far as the node remembers
}
