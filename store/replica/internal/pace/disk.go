package pace

import "time"

const (
	// Bounds of the bytes of large batches that wait for the disk.
	minUnwritten = 1 << 20
	maxUnwritten = 64 << 20

	diskQueueTime = 20 * time.Millisecond
	// diskSyncs of a calm disk are allowed besides. So one whose every fsync is slow gets more at a
	// time, and loses little throughput.
	diskSyncs = 4
	// diskRest without a large batch makes a disk calm.
	diskRest = time.Second
)

// Disk estimates how many bytes of large batches may wait for a node's disk. All groups share its
// writes, so each small batch waits for them. The zero value is ready.
type Disk struct {
	budget, unwritten int64
	calmSync          time.Duration
	calmAt            time.Duration
}

// Write is what Disk.End needs to know of Disk.Begin.
type Write struct {
	at           time.Duration
	bytes, queue int64
}

// Demand returns how many more bytes may wait. It may be negative.
func (d *Disk) Demand() int64 { return max(d.budget, minUnwritten) - d.unwritten }

// Begin counts bytes that go to the disk. lastSync is how long its last fsync has taken.
func (d *Disk) Begin(now time.Duration, bytes int64, lastSync time.Duration) Write {
	if d.unwritten == 0 && now >= d.calmAt || lastSync < d.calmSync {
		d.calmSync = lastSync
	}
	d.unwritten += bytes
	return Write{now, bytes, d.unwritten}
}

// End reports that a write is done.
func (d *Disk) End(now time.Duration, w Write) {
	d.unwritten, d.calmAt = d.unwritten-w.bytes, now+diskRest
	took, allowed := now-w.at, d.allowedTime()
	fits := int64(float64(w.queue) * float64(allowed) / float64(max(took, allowed/2)))
	if took <= allowed {
		fits = max(fits, d.budget)
	}
	d.budget = min(fits, maxUnwritten)
}

func (d *Disk) allowedTime() time.Duration { return diskQueueTime + diskSyncs*d.calmSync }
