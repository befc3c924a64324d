package replica

import (
	"sync/atomic"
	"time"
)

type driverStats struct {
	rounds, batches, entries, applied, dropped, frames, led, sent, unsent, installed,
	refused, shed atomic.Uint64
	sending, backlog, keptLog, slowed, working atomic.Int64
}

// Stats counts what a driver has done since it started.
type Stats struct {
	Rounds   uint64        // rounds of the loop
	Busy     time.Duration // time spent in them, without the waits between them
	Batches  uint64        // batches submitted by owners
	Entries  uint64        // log entries made of them
	Applied  uint64        // apply tasks stored
	Frames   uint64        // Raft frames sent
	Dropped  uint64        // received frames dropped because the inbox was full
	Refused  uint64        // received messages dropped as impossible
	Appends  uint64        // batches written by the appender
	Syncs    uint64        // of these, with an fsync
	Appended uint64        // jobs in those batches
	SyncTime time.Duration // time spent on batches with an fsync

	Led       uint64 // times a replica here became leader
	Sending   int64  // snapshots being sent or waiting to be sent
	Sent      uint64 // snapshots delivered completely
	Unsent    uint64 // snapshots that failed or were cancelled
	Receiving int    // snapshots being received or installed
	Installed uint64 // snapshots received and stored
	KeptLog   int64  // bytes of log that the receivers of snapshots still need
	Slowed    int64  // shards whose writers are slowed for such a receiver

	Backlog int64  // bytes of appends that wait for the links to other nodes
	Shed    uint64 // appends that were not sent because too many bytes waited
}

// Stats returns the counters. Safe from any goroutine.
func (d *Driver) Stats() Stats {
	return Stats{
		Rounds:    d.stats.rounds.Load(),
		Busy:      time.Duration(d.stats.working.Load()),
		Batches:   d.stats.batches.Load(),
		Entries:   d.stats.entries.Load(),
		Applied:   d.stats.applied.Load(),
		Frames:    d.stats.frames.Load(),
		Dropped:   d.stats.dropped.Load(),
		Refused:   d.stats.refused.Load(),
		Appends:   d.disk.appends.Load(),
		Syncs:     d.disk.syncs.Load(),
		Appended:  d.disk.tasks.Load(),
		SyncTime:  time.Duration(d.disk.syncNanos.Load()),
		Led:       d.stats.led.Load(),
		Sending:   d.stats.sending.Load(),
		Sent:      d.stats.sent.Load(),
		Unsent:    d.stats.unsent.Load(),
		Receiving: d.transfers.places(),
		Installed: d.stats.installed.Load(),
		KeptLog:   d.stats.keptLog.Load(),
		Slowed:    d.stats.slowed.Load(),
		Backlog:   d.stats.backlog.Load(),
		Shed:      d.stats.shed.Load(),
	}
}
