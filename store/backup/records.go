package backup

import (
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// log is what a log file adds to its header. One of them is enough to plan a restore: a reader need
// not walk the chain to find gaps, moments or earlier writers.
type log struct {
	File     ref         `msgpack:"file"`
	Writer   ring.BootID `msgpack:"writer"`
	Prev     ref         `msgpack:"prev"`
	PrevHash hash        `msgpack:"prev_hash"`
	Before   ref         `msgpack:"before"` // the last file of the chain that has another token
	Last     ref         `msgpack:"moment"` // the newest file that ends at a moment; may be this
	Shards   []shardLog  `msgpack:"shards"`
	// KeySince is the file from which on all have the key of this one. It is nil without a key.
	KeySince *ref `msgpack:"key_since,omitempty"`
	// Offset is the size of all earlier files of this token. It is 0 in the files of 0.2.0.
	Offset int64 `msgpack:"offset,omitempty"`
	// Origin is nil in the files of 0.2.0.
	Origin *Origin `msgpack:"origin,omitempty"`
	// StandsDown says that every member heeds a successor. Files before 0.5.0 lack it.
	StandsDown bool `msgpack:"stands_down,omitempty"`
	// Every is the writer's interval in milliseconds, if that exceeds a minute.
	Every int64 `msgpack:"every,omitempty"`
	// Copy marks a file that CopyTo has stored. It has no writes, and all bases begin at it.
	Copy bool `msgpack:"copy,omitempty"`
}

func (l *log) isMoment() bool { return l.Last == l.File }

// shardLog is where a log file ends in one shard.
type shardLog struct {
	//lint:ignore U1000 msgpack reads the tag
	_msgpack struct{} `msgpack:",as_array"`
	Index    uint64
	Fence    []byte
	Bytes    int64  // of all its sections so far
	Since    uint64 // number of the last file that followed a gap; the first file does
	// Base is the number of the file at which the base began that leads here, or 0. With it, a
	// reader tells a base that is lost from one that was never finished.
	Base uint64
}

func (s *shardLog) position() shard.Position {
	f, _ := shard.DecodeFence(s.Fence) // log.check has tried it
	return shard.Position{Index: s.Index, Fence: f}
}

func (s *shardLog) setPosition(p shard.Position) {
	s.Index, s.Fence = p.Index, shard.AppendFence(nil, p.Fence)
}

// lastGap returns the number of the last file that followed a gap in any shard.
func (l *log) lastGap() (n uint64) {
	for i := range l.Shards {
		n = max(n, l.Shards[i].Since)
	}
	return n
}

func (l *log) check(h *header) error {
	n := l.File.Number
	if h.Path != logPath(h.Settings.Cluster, l.File) || len(l.Shards) != h.Settings.Shards ||
		l.Prev.Number+1 != n || l.Last.Number > n || l.Before.Number >= n ||
		l.Before.Token >= l.File.Token {
		return damaged("its header contradicts itself")
	}
	for i, s := range l.Shards {
		if _, err := shard.DecodeFence(s.Fence); err != nil || s.Since < 1 || s.Since > n {
			return damaged("its position in shard %d is impossible", i)
		}
	}
	return nil
}

// index completes a base: the data of one shard, read in pages while it changed.
type index struct {
	Start     ref    `msgpack:"start"` // no page is older than the end of this log file
	StartHash hash   `msgpack:"start_hash"`
	Bytes     int64  `msgpack:"log_bytes"` // shardLog.Bytes at Start
	High      uint64 `msgpack:"high"`      // no page is newer than this index
	Parts     []part `msgpack:"parts"`
}

type part struct {
	First []byte `msgpack:"first"` // its lowest key
	Size  int64  `msgpack:"size"`
	Hash  hash   `msgpack:"hash"`
}

func (x *index) size() (n int64) {
	for _, p := range x.Parts {
		n += p.Size
	}
	return n
}

// leadsTo reports whether the base, with the log after it, gives shard s at the end of l.
//
// Writes are blind, so the log puts right every key that changed while the pages were read. That
// needs all of the log, so no gap. And it needs the log up to the newest page: before that, a page
// has writes of the future.
func (x *index) leadsTo(l *log, s ring.ShardID) bool {
	at := &l.Shards[s]
	return x.Start.Number <= l.File.Number && x.Start.Number >= at.Since && x.High <= at.Index
}
