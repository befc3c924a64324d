package store

import (
	"math"
	"time"
)

// Pressure says how scarce the free space of a disk is. Each level includes those before it.
type Pressure uint8

// The levels of pressure.
const (
	PressureNone  Pressure = iota
	PressureLow            // see Disk.Low
	PressureTight          // less than twice the reserve is free, so garbage goes at once
	PressureShort          // less than the reserve is free
)

// judgePressure returns the pressure that follows was. A shortage ends only well above the reserve,
// or each flush would turn refusals on and off. Long logs make the disk tight earlier, because it
// takes room to compact them.
func (d Disk) judgePressure(was Pressure, logs uint64) Pressure {
	switch {
	case d.Total == 0:
		return PressureNone
	case d.Free < d.Reserve, was == PressureShort && d.Free-d.Reserve < d.Reserve/8:
		return PressureShort
	case d.Free/2 < d.Reserve+logs/2:
		return PressureTight
	case d.Low():
		return PressureLow
	}
	return PressureNone
}

// planMove returns how many bytes of entries a round of Reclaim may move out of the journal. They
// are written to the WAL and by a flush before their records are freed, and may take half of the
// free space. While a node is away, whole logs grow old. Moved at once, they would fill a short
// disk, which ends the process.
func (d Disk) planMove() uint64 {
	if d.Total == 0 {
		return math.MaxUint64
	}
	return d.Free / 4
}

// contents are the bytes that the database must write again before a deletion frees anything.
type contents struct {
	state uint64 // the tables of the shards' state
	wal   uint64 // what is not in tables yet
	logs  uint64 // the journal
}

const (
	leastReserve = 8 << 20
	mostReserve  = 1 << 30
	// A compaction rewrites all of a state up to wholeState. Of a larger one it takes a few tables,
	// whose size grows with the state.
	wholeState = 80 << 20

	leastBallast = 4 << 20
	usualBallast = 2 * defaultMemTableBytes
	tightBallast = 16 << 20 // beyond the WAL, which is flushed all the time
)

// reserve returns the space that deleting needs: for a flush, and for one compaction. It does not
// depend on the size of the disk, so a small database needs little wherever it is.
func (c contents) reserve() uint64 {
	return min(leastReserve+c.wal+min(c.state, wholeState+c.state/16), mostReserve)
}

// planBallast returns the size that a ballast of has bytes should have. It covers the tables that a
// start writes from the WALs. A disk that is short keeps it: that is when it will be needed.
func (c contents) planBallast(d Disk, p Pressure, has uint64) uint64 {
	want, room := leastBallast+min(c.state+c.wal, usualBallast), d.Free+has
	if p >= PressureTight {
		want = min(want, leastBallast+c.wal+tightBallast)
	}
	if p < PressureTight && want < has/4 || p == PressureTight && want+tightBallast < has {
		return want
	}
	// It takes nothing that would make the disk short, unless that leaves it next to nothing.
	want = min(want, max(room-min(room, d.Reserve), room/4))
	if want < has+spaceStep {
		return has
	}
	return want
}

// trendWindow is the time for which a trend looks back, at least. It is twice that at most.
const trendWindow = 4 * time.Second

// trend is what the last measurements of a disk have shown.
type trend struct {
	began   time.Time // the newer of two windows
	peak    [2]uint64 // the most free space in each, the older first
	before  [2]uint64 // the bytes that were written before each
	written uint64
}

func (t *trend) note(now time.Time, free, written uint64) {
	if now.Sub(t.began) >= trendWindow {
		t.began, t.peak, t.before = now, [2]uint64{t.peak[1]}, [2]uint64{t.before[1], t.written}
	}
	t.peak[1], t.written = max(t.peak[1], free), written
}

// isBusy reports whether much is being written. A short disk is, while other replicas have room.
func (t *trend) isBusy() bool { return t.written-t.before[0] >= 4*spaceStep }

// findFloor returns the free space that compactions must leave to the WAL and the next flush. If
// the disk stays below that even between compactions, they may take half of what there is.
// Otherwise nothing would ever be freed there.
func (t *trend) findFloor(c contents, reserve uint64) uint64 {
	floor := reserve / 2
	if !t.isBusy() {
		floor = min(floor, leastReserve+c.wal)
	}
	return min(floor, max(t.peak[0], t.peak[1])/2)
}
