package replica

import (
	"errors"
	"time"
)

// Heartbeats need no disk. So a leader whose disk hangs would stay leader, and no node would serve
// its shard. The node therefore watches how long writes take. While a write hangs, its replicas
// decline leadership, and those that lead hand over to a replica whose disk works.

const (
	// stallTime is how long a write may take before the disk counts as stalled. Slow disks pause
	// for a second now and then, and another node must serve the shard within five seconds.
	stallTime = 2 * time.Second
	// stopTime is how long a stopping driver waits for its last writes.
	stopTime = 3 * time.Second
)

var errStalled = errors.New(
	"the node stops before its disk has finished a write; all acknowledged writes are safe")

// DiskStall returns how long the current write has been blocked, or 0 if that is less than
// stallTime. Safe from any goroutine.
func (d *Driver) DiskStall() time.Duration {
	if t := d.disk.writing(); t >= stallTime {
		return t
	}
	return 0
}

// checkDisk tells the groups when the disk stalls and when it works again.
func (d *Driver) checkDisk() {
	stall := d.DiskStall()
	if d.stalled == (stall > 0) {
		return
	}
	if d.stalled = stall > 0; d.stalled {
		d.cfg.Logger.Error("a write to the disk is stalled",
			"effect", "other nodes take over the shards until it completes", "for", stall.String())
	} else {
		d.cfg.Logger.Info("the disk works again")
	}
	for _, m := range d.order {
		m.g.SetStalled(d.stalled)
	}
}

// finish waits for the last writes. If they take longer than stopTime, it ends the process. That is
// safe: everything acknowledged to others is synced, and the next start finds it.
func (d *Driver) finish(writes func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		writes()
	}()
	select {
	case <-done:
	case <-time.After(stopTime):
		d.cfg.Engine.Fatal(errStalled)
	}
}
