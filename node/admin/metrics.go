package admin

import (
	"runtime"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/sqlite/resources"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/transport/tcp"
)

func (a *Admin) metrics() *prometheus.Registry {
	t := a.cfg.Times
	return registry(a.cfg.Certificates, a.cfg.Web, t.queue, t.run, t.gate, t.fsync, collector{a},
		healthCollector(a.healthFacts), workersCollector(a.workersStatus), loadCollector{&a.cfg},
		trafficCollector(a.workersTraffic))
}

// registry returns a registry for one node or gateway alone: several may live in one process.
func registry(c certificates, web *WebMetrics, own ...prometheus.Collector) *prometheus.Registry {
	reg := prometheus.NewRegistry()
	reg.MustRegister(c, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	reg.MustRegister(own...)
	registerSpanCounters(reg)
	if web != nil {
		reg.MustRegister(web.all...)
	}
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
	return figure[T]{prometheus.NewDesc("ringfence_"+name, help, nil, nil),
		prometheus.GaugeValue, read}
}

func counter[T any](name, help string, read func(*T) float64) figure[T] {
	return figure[T]{prometheus.NewDesc("ringfence_"+name, help, nil, nil),
		prometheus.CounterValue, read}
}

var buildInfo = prometheus.NewDesc("ringfence_build_info",
	"Always 1; the labels give the versions of Ringfence and Go.",
	[]string{"version", "goversion"}, nil)

// Refused and dropped messages are counted by sender, to show which member is faulty.
var (
	messagesRefused = prometheus.NewDesc("ringfence_member_messages_refused_total",
		"Inconsistent messages from a member. The series appears once one of its messages is "+
			"refused or dropped.", []string{"from"}, nil)
	messagesDropped = prometheus.NewDesc("ringfence_member_messages_dropped_total",
		"Raft frames from a member that were dropped because they arrived too fast.",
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
	gauge("serving", "1 once every local replica has a known owner.",
		func(f *facts) float64 { return bit(f.serving) }),
	gauge("ring_epoch", "Latest known version of the ring (the shard assignment); initially 0.",
		func(f *facts) float64 { return float64(f.epoch) }),
	gauge("ring_members", "Nodes in the newest known ring.",
		func(f *facts) float64 { return float64(f.members) }),
	gauge("ring_shards", "Shards in the cluster.",
		func(f *facts) float64 { return float64(f.shards) }),
	gauge("shards_owned", "Shards that this node serves now.",
		func(f *facts) float64 { return float64(f.owned) }),
	gauge("shards_replicated", "Shards with a replica here.",
		func(f *facts) float64 { return float64(f.replicas) }),
	gauge("shards_unowned", "Shards with a replica here whose owner this node does not know.",
		func(f *facts) float64 { return float64(f.replicas - f.known) }),
	counter("snapshot_sent_bytes_total", "Bytes of snapshots sent to other nodes.",
		func(f *facts) float64 { return float64(f.snapshots) }),
	gauge("replicas_halted", "Replicas on this node that have halted.",
		func(f *facts) float64 { return float64(f.halted) }),
	gauge("raft_groups", "Raft groups that run on this node, including the system shard.",
		func(f *facts) float64 { return float64(f.groups) }),
}

var driverFigures = []figure[replica.Stats]{
	counter("raft_rounds_total", "Iterations of the Raft driver's loop.",
		func(s *replica.Stats) float64 { return float64(s.Rounds) }),
	counter("raft_busy_seconds_total",
		"Working time of the Raft driver. At a rate near 1, it limits the node's writes.",
		func(s *replica.Stats) float64 { return s.Busy.Seconds() }),
	counter("raft_proposed_batches_total", "Batches that shard owners proposed to Raft.",
		func(s *replica.Stats) float64 { return float64(s.Batches) }),
	counter("raft_applied_tasks_total",
		"Runs of committed Raft entries that were applied and stored.",
		func(s *replica.Stats) float64 { return float64(s.Applied) }),
	counter("raft_sent_frames_total", "Raft frames sent to other nodes.",
		func(s *replica.Stats) float64 { return float64(s.Frames) }),
	counter("raft_dropped_frames_total",
		"Received Raft frames that were dropped because the queue was full.",
		func(s *replica.Stats) float64 { return float64(s.Dropped) }),
	gauge("raft_backlog_bytes", "Size of the log entries queued for other nodes.",
		func(s *replica.Stats) float64 { return float64(s.Backlog) }),
	counter("raft_shed_appends_total",
		"Appends dropped from the full queue to another node; Raft resends them.",
		func(s *replica.Stats) float64 { return float64(s.Shed) }),
	counter("raft_leaderships_total",
		"Times that a replica here became leader, by election or by transfer.",
		func(s *replica.Stats) float64 { return float64(s.Led) }),
	gauge("snapshots_sending", "Snapshots that are being sent, or are queued.",
		func(s *replica.Stats) float64 { return float64(s.Sending) }),
	counter("snapshots_sent_total", "Snapshots delivered completely.",
		func(s *replica.Stats) float64 { return float64(s.Sent) }),
	counter("snapshots_given_up_total",
		"Snapshots that were not delivered; Raft retries while one is needed.",
		func(s *replica.Stats) float64 { return float64(s.Unsent) }),
	gauge("snapshot_log_bytes", "Log retained until the receivers of snapshots catch up.",
		func(s *replica.Stats) float64 { return float64(s.KeptLog) }),
	gauge("snapshot_slowed_shards", "Shards whose writes are slowed until a replica catches up.",
		func(s *replica.Stats) float64 { return float64(s.Slowed) }),
	gauge("snapshots_receiving", "Snapshots that are being received or installed.",
		func(s *replica.Stats) float64 { return float64(s.Receiving) }),
	counter("snapshots_installed_total", "Snapshots received completely and stored.",
		func(s *replica.Stats) float64 { return float64(s.Installed) }),
	counter("disk_writes_total", "Batches of log entries written.",
		func(s *replica.Stats) float64 { return float64(s.Appends) }),
	counter("disk_appends_total", "Per-group appends in the written log batches.",
		func(s *replica.Stats) float64 { return float64(s.Appended) }),
	counter("disk_syncs_total", "Batches written with an fsync.",
		func(s *replica.Stats) float64 { return float64(s.Syncs) }),
	counter("disk_sync_seconds_total", "Time spent in the batches with an fsync.",
		func(s *replica.Stats) float64 { return s.SyncTime.Seconds() }),
}

var hostFigures = []figure[host.Metrics]{
	counter("events_started_total", "Events that started to run.",
		func(m *host.Metrics) float64 { return float64(m.Started) }),
	counter("events_ended_total", "Events that finished running.",
		func(m *host.Metrics) float64 { return float64(m.Ended) }),
	counter("events_failed_total", "Events that returned an error.",
		func(m *host.Metrics) float64 { return float64(m.Failed) }),
	counter("events_lost_total",
		"Events that ran, but lost their shard before replying.",
		func(m *host.Metrics) float64 { return float64(m.Lost) }),
	counter("calls_refused_total", "Calls refused without running.",
		func(m *host.Metrics) float64 { return float64(m.Refused) }),
	counter("activations_reset_total",
		"Objects reset by a panic, an Abort, a failed constructor or a refused batch.",
		func(m *host.Metrics) float64 { return float64(m.Resets) }),
	counter("batches_refused_disk_total",
		"Write batches refused because most of their shard's disks are nearly full.",
		func(m *host.Metrics) float64 { return float64(m.NoSpace) }),
	counter("large_commits_total",
		"Commits of large events, which exceed one batch and are written twice.",
		func(m *host.Metrics) float64 { return float64(m.Large) }),
	counter("activations_evicted_total", "Idle objects evicted from memory.",
		func(m *host.Metrics) float64 { return float64(m.Evicted) }),
	counter("lease_confirms_total", "Lease confirmations requested before replies could leave.",
		func(m *host.Metrics) float64 { return float64(m.Confirms) }),
	counter("write_batches_total", "Batches of writes that objects submitted.",
		func(m *host.Metrics) float64 { return float64(m.Batches) }),
	counter("alarms_fired_total", "Alarms whose handler started to run.",
		func(m *host.Metrics) float64 { return float64(m.AlarmsFired) }),
	counter("alarms_failed_total", "Alarm runs that failed.",
		func(m *host.Metrics) float64 { return float64(m.AlarmsFailed) }),
	counter("alarms_retried_total", "Failed alarm runs that are retried.",
		func(m *host.Metrics) float64 { return float64(m.AlarmsRetried) }),
	counter("alarms_dropped_total",
		"Alarms that were set aside, or whose handler refused a retry.",
		func(m *host.Metrics) float64 { return float64(m.AlarmsDropped) }),
	gauge("alarms_waiting", "Pending alarms in memory: the earliest of each shard.",
		func(m *host.Metrics) float64 { return float64(m.Alarms) }),
	gauge("timers_waiting",
		"Timers in memory (each shard's earliest), excluding alarms. An object has one for all "+
			"its schedules, one for expiry, one per failing message, and one while held.",
		func(m *host.Metrics) float64 { return float64(m.Timers) }),
	counter("schedules_run_total", "Scheduled methods that started to run.",
		func(m *host.Metrics) float64 { return float64(m.SchedulesRun) }),
	counter("schedules_failed_total", "Failed schedule attempts, which are retried.",
		func(m *host.Metrics) float64 { return float64(m.SchedulesFailed) }),
	gauge("messages_waiting", "Messages sent by this node's objects that await a result.",
		func(m *host.Metrics) float64 { return float64(m.Messages) }),
	counter("messages_delivered_total", "Messages sent by this node's objects that got a result.",
		func(m *host.Metrics) float64 { return float64(m.MessagesDelivered) }),
	counter("messages_failed_total", "Failed message deliveries, which are retried.",
		func(m *host.Metrics) float64 { return float64(m.MessagesFailed) }),
	counter("messages_dropped_total", "Messages that operators dropped.",
		func(m *host.Metrics) float64 { return float64(m.MessagesDropped) }),
	counter("unheard_errors_total",
		"Named errors from schedules and from messages without ReplyTo, counted and logged where "+
			"the method ran.",
		func(m *host.Metrics) float64 { return float64(m.UnheardErrors) }),
	counter("objects_expired_total", "Objects deleted because they had expired.",
		func(m *host.Metrics) float64 { return float64(m.Expired) }),
	gauge("activations", "Objects in memory.",
		func(m *host.Metrics) float64 { return float64(m.Activations) }),
	gauge("events_running", "Events that are running.",
		func(m *host.Metrics) float64 { return float64(m.Running) }),
	gauge("replies_held",
		"Replies waiting for durable writes and lease confirmation.",
		func(m *host.Metrics) float64 { return float64(m.Held) }),
	gauge("calls_unanswered_bytes", "Bytes of calls not yet answered.",
		func(m *host.Metrics) float64 { return float64(m.Bytes) }),
}

var sqlFigures = []figure[resources.Usage]{
	gauge("sql_memory_bytes", "Memory used by open SQL databases, outside Go's heap.",
		func(u *resources.Usage) float64 { return float64(u.Bytes) }),
	gauge("sql_memory_budget_bytes",
		"Value of --sql-memory, above which idle databases are closed.",
		func(u *resources.Usage) float64 { return float64(u.Budget) }),
	gauge("sql_open_databases", "SQL databases that are open.",
		func(u *resources.Usage) float64 { return float64(u.Open) }),
	counter("sql_opened_total",
		"SQL databases opened. If this tracks the calls, raise --sql-memory.",
		func(u *resources.Usage) float64 { return float64(u.Opened) }),
}

var storeFigures = []figure[store.Stats]{
	gauge("store_files_bytes", "Size of the node's database files.",
		func(s *store.Stats) float64 { return float64(s.DiskBytes) }),
	gauge("store_wal_bytes", "Size of the live part of the database's write-ahead log.",
		func(s *store.Stats) float64 { return float64(s.WALBytes) }),
	gauge("store_compaction_debt_bytes", "Estimated bytes that the database has yet to compact.",
		func(s *store.Stats) float64 { return float64(s.CompactionDebt) }),
	gauge("store_l0_sublevels",
		"Sublevels in level 0 of the database; writes slow down when there are many.",
		func(s *store.Stats) float64 { return float64(s.L0Sublevels) }),
	counter("store_cache_hits_total", "Blocks found in the database's cache.",
		func(s *store.Stats) float64 { return float64(s.CacheHits) }),
	counter("store_cache_misses_total",
		"Blocks that were not in the database's cache, and were read from files.",
		func(s *store.Stats) float64 { return float64(s.CacheMisses) }),
}

var diskFigures = []figure[store.Disk]{
	gauge("store_disk_free_bytes",
		"Space available to the data directory.",
		func(d *store.Disk) float64 { return float64(d.Free) }),
	gauge("store_disk_size_bytes", "Size of the data directory's file system.",
		func(d *store.Disk) float64 { return float64(d.Total) }),
	gauge("store_disk_reserve_bytes",
		"Free bytes below which the node is short of space: see --disk-reserve.",
		func(d *store.Disk) float64 { return float64(d.Reserve) }),
	gauge("store_disk_stalled_seconds",
		"Age of the pending write to the write-ahead log; 0 if there is none.",
		func(d *store.Disk) float64 { return d.Stalled.Seconds() }),
}

var fileFigures = []figure[ops.Files]{
	gauge("store_damaged", "1 while the node has damaged files that are not rebuilt yet.",
		func(f *ops.Files) float64 { return bit(f.Damage != nil) }),
	gauge("store_rebuilds_recent", "Rebuilds of the node's database in the last week.",
		func(f *ops.Files) float64 { return float64(len(f.Rebuilds)) }),
	gauge("store_scrub_end_timestamp_seconds",
		"Unix time at which the last scrub ended, or 0.",
		func(f *ops.Files) float64 { return float64(max(f.Scrubbed.Unix(), 0)) }),
}

var serverFigures = []figure[tcp.Stats]{
	gauge("connections", "Open connections to --listen, including handshakes.",
		func(s *tcp.Stats) float64 { return float64(s.Open) }),
	counter("connections_accepted_total", "Handshakes that succeeded.",
		func(s *tcp.Stats) float64 { return float64(s.Accepted) }),
	counter("connections_refused_total",
		"Handshakes refused because of the peer's cluster, version or purpose.",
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
	to <- runsStarted
	to <- runsEnded
	describe(to, factFigures)
	describe(to, driverFigures)
	describe(to, hostFigures)
	describe(to, sqlFigures)
	describe(to, storeFigures)
	describe(to, diskFigures)
	describe(to, fileFigures)
	describe(to, backupFigures)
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
	if h, ok := a.cfg.Host.(*host.Host); ok {
		a.collectRunCounts(to, h)
	}
	collect(to, sqlFigures, resources.Now())
	collect(to, storeFigures, a.cfg.Data.Stats())
	collect(to, diskFigures, a.cfg.Data.Disk())
	if a.cfg.Files != nil {
		collect(to, fileFigures, a.cfg.Files())
	}
	if b := a.backup(); b != nil {
		collect(to, backupFigures, *b)
	} else if b := a.endedBackup(); b != nil {
		collect(to, backupFigures, ops.BackupStatus{AgeSeconds: b.AgeSeconds})
	}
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
