package catchup

import (
	"errors"
	"time"
)

const (
	// diskShare divides the free disk space into the budget of all kept logs. Slowed writers may
	// double a log, and the frozen state keeps overwritten values on disk too.
	diskShare = 4
	// maxEntries is the budget in entries: each takes four bytes of memory.
	maxEntries = 8 << 20
	// giveUpFactor is the multiple of its budget at which a log is no longer kept.
	giveUpFactor = 3

	// A receiver without progress slows nobody after stallTime, and is given up after giveUpTime.
	stallTime  = 5 * time.Second
	giveUpTime = time.Minute
)

var (
	errStalled = errors.New("the receiver has made no progress for a minute")
	errNoRoom  = errors.New("the log that the receiver needs would fill this node's disk; " +
		"free disk space, or raise --snapshot-rate")
)

// Budget divides a node's disk space among the logs that it keeps for receivers.
type Budget struct {
	Free int64 // bytes of the disk
	Kept int64 // bytes of all those logs
	Logs int64 // their number
}

// Allot returns the budget of the log that has kept bytes: an equal share, or all that the other
// logs leave. So a busy shard does not slow a quiet one.
func (b Budget) Allot(kept int64) int64 {
	all := (b.Free + b.Kept) / diskShare
	return max(all/max(b.Logs, 1), all-(b.Kept-kept), 1)
}

// Sample is the leader's view of a receiver.
type Sample struct {
	Now            time.Duration
	Bytes, Entries int64 // of the log that it needs
	Budget         int64 // for Bytes
	Progress       int64 // bytes of the snapshot or the log that it took since the last sample
	Installed      bool  // it has the snapshot, so its progress shortens the log
	Heard          bool  // it answers heartbeats
}

// Verdict says how the leader treats a receiver until the next sample.
type Verdict struct {
	GiveUp error // if not nil, the reason to keep its log no longer
	Slow   bool
	Credit int64 // with Slow: how many more bytes the writers may write
}

// Receiver follows one replica from the beginning of its snapshot until it has caught up.
type Receiver struct {
	moved                  time.Duration
	peakBytes, peakEntries int64
}

// NewReceiver returns a receiver whose snapshot begins now.
func NewReceiver(now time.Duration) Receiver { return Receiver{moved: now} }

// Judge takes the next sample.
func (r *Receiver) Judge(s Sample) Verdict {
	if s.Progress > 0 {
		r.moved = s.Now
	}
	// The peak decides about slowing. If the writers were released as soon as the log is within
	// its budget again, it would stay at that length forever.
	r.peakBytes, r.peakEntries = max(r.peakBytes, s.Bytes), max(r.peakEntries, s.Entries)
	used := max(float64(s.Bytes)/float64(s.Budget), float64(s.Entries)/maxEntries)
	switch idle := s.Now - r.moved; {
	case idle >= giveUpTime:
		return Verdict{GiveUp: errStalled}
	case used > giveUpFactor:
		return Verdict{GiveUp: errNoRoom}
	case idle >= stallTime, !s.Heard, r.peakBytes <= s.Budget && r.peakEntries <= maxEntries:
		return Verdict{}
	}
	share := 0.5
	if !s.Installed {
		// The rest of the snapshot has an unknown size, so the share falls as the log grows.
		share *= min(max(2-used, 0), 1)
	}
	return Verdict{Slow: true, Credit: int64(share * float64(s.Progress))}
}
