package admin

import (
	"runtime"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/sqlite/resources"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/transport/tcp"
)

// metrics returns a registry for this node alone: several nodes may live in one process.
func (a *Admin) metrics() *prometheus.Registry {
	reg := prometheus.NewRegistry()
	t := a.cfg.Times
	reg.MustRegister(t.queue, t.run, t.gate, t.fsync, collector{a}, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return reg
}

// collector reads the counters that the parts of a node keep anyway.
type collector struct{ a *Admin }

// figure is one metric without labels: its name, its help text, and how it is read. There are no
// per-object or per-shard metrics: a node may have millions of objects, and thousands of shards.
type figure[T any] struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
	read func(*T) float64
}

func gauge[T any](name, help string, read func(*T) float64) figure[T] {
	return figure[T]{
		prometheus.NewDesc("ringfence_"+name, help, nil, nil),
		prometheus.GaugeValue,
		read,
	}
}

func counter[T any](name, help string, read func(*T) float64) figure[T] {
	return figure[T]{
		prometheus.NewDesc("ringfence_"+name, help, nil, nil),
		prometheus.CounterValue,
		read,
	}
}

var buildInfo = prometheus.NewDesc("ringfence_build_info", "Always 1; the labels say what runs.",
	[]string{"version", "goversion"}, nil)

// Refused and dropped messages are counted by sender, to show which member is faulty.
var (
	messagesRefused = prometheus.NewDesc("ringfence_member_messages_refused_total",
		"Messages of a member that cannot be true.", []string{"from"}, nil)
	messagesDropped = prometheus.NewDesc("ringfence_member_messages_dropped_total",
		"Raft frames of a member that came faster than they could be handled.",
		[]string{"from"}, nil)
)

// facts are the figures that are available as soon as the node starts.
type facts struct {
	shardCounts
	epoch, shards, members int
	serving                bool
	snapshots              uint64 // bytes sent
}

var factFigures = []figure[facts]{
	gauge("serving", "1 once the node knows an owner of each shard that it has a replica of.",
		func(f *facts) float64 { return bit(f.serving) }),
	gauge("ring_epoch", "Epoch of the newest ring known, 0 before the first.",
		func(f *facts) float64 { return float64(f.epoch) }),
	gauge("ring_members", "Nodes in that ring.",
		func(f *facts) float64 { return float64(f.members) }),
	gauge("ring_shards", "Shards of the cluster.",
		func(f *facts) float64 { return float64(f.shards) }),
	gauge("shards_owned", "Shards that this node serves now.",
		func(f *facts) float64 { return float64(f.owned) }),
	gauge("shards_replicated", "Shards with a replica here.",
		func(f *facts) float64 { return float64(f.replicas) }),
	gauge("shards_unowned", "Shards with a replica here of which this node knows no owner.",
		func(f *facts) float64 { return float64(f.replicas - f.known) }),
	counter("snapshot_sent_bytes_total", "Bytes of snapshots sent to other nodes.",
		func(f *facts) float64 { return float64(f.snapshots) }),
	gauge("replicas_halted", "Replicas here that do not work any more.",
		func(f *facts) float64 { return float64(f.halted) }),
	gauge("raft_groups", "Raft groups that run here, the system shard's included.",
		func(f *facts) float64 { return float64(f.groups) }),
}

var driverFigures = []figure[replica.Stats]{
	counter("raft_rounds_total", "Turns of the driver's loop.",
		func(s *replica.Stats) float64 { return float64(s.Rounds) }),
	counter("raft_proposed_batches_total", "Owners' batches taken.",
		func(s *replica.Stats) float64 { return float64(s.Batches) }),
	counter("raft_applied_tasks_total", "Apply tasks stored.",
		func(s *replica.Stats) float64 { return float64(s.Applied) }),
	counter("raft_sent_frames_total", "Raft frames sent to other nodes.",
		func(s *replica.Stats) float64 { return float64(s.Frames) }),
	counter("raft_dropped_frames_total", "Received Raft frames dropped for lack of room.",
		func(s *replica.Stats) float64 { return float64(s.Dropped) }),
	counter("raft_leaderships_total",
		"Elections that replicas here won, and leaderships handed to them.",
		func(s *replica.Stats) float64 { return float64(s.Led) }),
	gauge("snapshots_sending", "Snapshots that are being sent, or wait for their turn.",
		func(s *replica.Stats) float64 { return float64(s.Sending) }),
	counter("snapshots_sent_total", "Snapshots delivered whole.",
		func(s *replica.Stats) float64 { return float64(s.Sent) }),
	counter("snapshots_given_up_total",
		"Snapshots that were not delivered; Raft asks again while one is needed.",
		func(s *replica.Stats) float64 { return float64(s.Unsent) }),
	gauge("snapshots_receiving", "Snapshots that are being received or installed.",
		func(s *replica.Stats) float64 { return float64(s.Receiving) }),
	counter("snapshots_installed_total", "Snapshots received whole, and stored.",
		func(s *replica.Stats) float64 { return float64(s.Installed) }),
	counter("disk_writes_total", "Batches of log entries written.",
		func(s *replica.Stats) float64 { return float64(s.Appends) }),
	counter("disk_appends_total", "Groups' appends in those batches.",
		func(s *replica.Stats) float64 { return float64(s.Appended) }),
	counter("disk_syncs_total", "Batches written with an fsync.",
		func(s *replica.Stats) float64 { return float64(s.Syncs) }),
	counter("disk_sync_seconds_total", "Time spent in the batches with an fsync.",
		func(s *replica.Stats) float64 { return s.SyncTime.Seconds() }),
}

var hostFigures = []figure[host.Metrics]{
	counter("events_started_total", "Events whose code was begun.",
		func(m *host.Metrics) float64 { return float64(m.Started) }),
	counter("events_ended_total", "Events whose code has ended.",
		func(m *host.Metrics) float64 { return float64(m.Ended) }),
	counter("events_failed_total", "Events that answered with an error.",
		func(m *host.Metrics) float64 { return float64(m.Failed) }),
	counter("events_lost_total",
		"Events that ran and whose answer did not leave because the token was lost.",
		func(m *host.Metrics) float64 { return float64(m.Lost) }),
	counter("calls_refused_total", "Calls that were not run.",
		func(m *host.Metrics) float64 { return float64(m.Refused) }),
	counter("activations_reset_total",
		"Activations thrown away by a panic, an Abort or their constructor.",
		func(m *host.Metrics) float64 { return float64(m.Resets) }),
	counter("activations_evicted_total", "Activations dropped because they were idle.",
		func(m *host.Metrics) float64 { return float64(m.Evicted) }),
	counter("lease_confirms_total", "Rounds asked for to confirm a lease before replies leave.",
		func(m *host.Metrics) float64 { return float64(m.Confirms) }),
	counter("write_batches_total", "Batches of writes that objects submitted.",
		func(m *host.Metrics) float64 { return float64(m.Batches) }),
	counter("alarms_fired_total", "Alarms whose handler was begun.",
		func(m *host.Metrics) float64 { return float64(m.AlarmsFired) }),
	counter("alarms_failed_total", "Runs of alarms that failed.",
		func(m *host.Metrics) float64 { return float64(m.AlarmsFailed) }),
	counter("alarms_retried_total", "Of those, how many are repeated.",
		func(m *host.Metrics) float64 { return float64(m.AlarmsRetried) }),
	counter("alarms_dropped_total",
		"Alarms given up after their retries, or for want of a handler.",
		func(m *host.Metrics) float64 { return float64(m.AlarmsDropped) }),
	gauge("alarms_waiting", "Alarms in memory that wait for their time: the nearest of each shard.",
		func(m *host.Metrics) float64 { return float64(m.Alarms) }),
	gauge("activations", "Objects in memory.",
		func(m *host.Metrics) float64 { return float64(m.Activations) }),
	gauge("events_running", "Events that run now.",
		func(m *host.Metrics) float64 { return float64(m.Running) }),
	gauge("replies_held",
		"Replies that wait until their writes are durable and the lease is confirmed.",
		func(m *host.Metrics) float64 { return float64(m.Held) }),
	gauge("calls_unanswered_bytes", "Bytes of calls not yet answered.",
		func(m *host.Metrics) float64 { return float64(m.Bytes) }),
}

var sqlFigures = []figure[resources.Usage]{
	gauge("sql_memory_bytes", "Memory of the open SQL databases of the process, outside Go's heap.",
		func(u *resources.Usage) float64 { return float64(u.Bytes) }),
	gauge("sql_memory_budget_bytes", "Above this, idle SQL databases are closed.",
		func(u *resources.Usage) float64 { return float64(u.Budget) }),
	gauge("sql_open_databases", "SQL databases that are open.",
		func(u *resources.Usage) float64 { return float64(u.Open) }),
	counter("sql_opened_total", "SQL databases opened. If it grows quickly, the budget is too "+
		"small.",
		func(u *resources.Usage) float64 { return float64(u.Opened) }),
}

var storeFigures = []figure[store.Stats]{
	gauge("store_files_bytes", "Size of the database's files.",
		func(s *store.Stats) float64 { return float64(s.DiskBytes) }),
	gauge("store_wal_bytes", "Live part of its write-ahead log.",
		func(s *store.Stats) float64 { return float64(s.WALBytes) }),
	gauge("store_compaction_debt_bytes", "Estimated bytes that it has yet to rewrite.",
		func(s *store.Stats) float64 { return float64(s.CompactionDebt) }),
	gauge("store_l0_sublevels", "Sublevels of its level 0; writes slow down when there are many.",
		func(s *store.Stats) float64 { return float64(s.L0Sublevels) }),
	counter("store_cache_hits_total", "Blocks found in its cache.",
		func(s *store.Stats) float64 { return float64(s.CacheHits) }),
	counter("store_cache_misses_total", "Blocks read from files.",
		func(s *store.Stats) float64 { return float64(s.CacheMisses) }),
}

var diskFigures = []figure[store.Disk]{
	gauge("store_disk_free_bytes",
		"Free bytes of the file system of the data directory, as far as the node may use them.",
		func(d *store.Disk) float64 { return float64(d.Free) }),
	gauge("store_disk_size_bytes", "Size of that file system.",
		func(d *store.Disk) float64 { return float64(d.Total) }),
	gauge("store_disk_stalled_seconds",
		"Age of the pending write to the write-ahead log; 0 if there is none.",
		func(d *store.Disk) float64 { return d.Stalled.Seconds() }),
}

var serverFigures = []figure[tcp.Stats]{
	gauge("connections", "Connections now, those in the handshake included.",
		func(s *tcp.Stats) float64 { return float64(s.Open) }),
	counter("connections_accepted_total", "Handshakes that succeeded.",
		func(s *tcp.Stats) float64 { return float64(s.Accepted) }),
	counter("connections_refused_total",
		"Peers refused by name: another cluster, version or purpose.",
		func(s *tcp.Stats) float64 { return float64(s.Refused) }),
	counter("connections_garbage_total",
		"Connections without a valid handshake: other protocols, broken frames, silence.",
		func(s *tcp.Stats) float64 { return float64(s.Garbage) }),
	counter("connections_full_total", "Connections closed because there were too many.",
		func(s *tcp.Stats) float64 { return float64(s.Full) }),
}

func bit(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// Describe implements prometheus.Collector.
func (collector) Describe(to chan<- *prometheus.Desc) {
	to <- buildInfo
	to <- messagesRefused
	to <- messagesDropped
	describe(to, factFigures)
	describe(to, driverFigures)
	describe(to, hostFigures)
	describe(to, storeFigures)
	describe(to, diskFigures)
	describe(to, serverFigures)
}

func describe[T any](to chan<- *prometheus.Desc, figures []figure[T]) {
	for _, f := range figures {
		to <- f.desc
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(to chan<- prometheus.Metric) {
	a := c.a
	const gauge, counter = prometheus.GaugeValue, prometheus.CounterValue
	to <- prometheus.MustNewConstMetric(buildInfo, gauge, 1, a.cfg.Version, runtime.Version())
	for _, m := range a.refused() {
		to <- prometheus.MustNewConstMetric(messagesRefused, counter, float64(m.Refused), m.From)
		to <- prometheus.MustNewConstMetric(messagesDropped, counter, float64(m.Dropped), m.From)
	}
	collect(to, factFigures, a.facts())
	collect(to, hostFigures, a.cfg.Host.Metrics())
	collect(to, sqlFigures, resources.Now())
	collect(to, storeFigures, a.cfg.Data.Stats())
	collect(to, diskFigures, a.cfg.Data.Disk())
	if groups := a.cfg.Groups(); groups != nil {
		collect(to, driverFigures, groups.Stats())
		collect(to, serverFigures, a.cfg.Network())
	}
}

func collect[T any](to chan<- prometheus.Metric, figures []figure[T], v T) {
	for _, f := range figures {
		to <- prometheus.MustNewConstMetric(f.desc, f.kind, f.read(&v))
	}
}

func (a *Admin) facts() (f facts) {
	f.serving = a.serving()
	if p := a.cfg.Peers(); p != nil {
		f.snapshots = p.SnapshotBytes()
	}
	r, groups := a.cfg.Ring(), a.cfg.Groups()
	if r == nil {
		return f
	}
	f.epoch, f.shards, f.members = int(r.Epoch()), r.Shards(), len(r.Members())
	if groups != nil {
		f.shardCounts = countShards(a.cfg.Node, r, groups)
	}
	return f
}
