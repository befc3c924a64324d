package host

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/store/shard"
)

// shardWork is what an owner knows of a shard's schedules, messages and expiries.
type shardWork struct {
	load sync.Mutex // held while records are read; taken before the shard's lock
	// using has the classes with a shard.UsesKey. It is loaded last, by loadWork. No event
	// passes run.body before that, so no batch has a message that the office misses.
	using mirror[string, bool]
	holds holdTable

	failedAlarms failedAlarms

	reviewed, reviewWaits atomic.Bool // the reviewer has got the shard; it will get it again
	awaitsSpace           atomic.Bool // it will once the shard has room
	sweepWaits            atomic.Bool // the indexer will sweep the shard

	// The shard's lock guards the rest.
	office  *post.Office
	courier courier
	saving  bool                  // a timer will save the office's writes
	saved   time.Duration         // when they were last saved, by Host.clock
	running map[actor.ID][]string // the names of the schedules that run
	failing map[failingKey]failing

	unserved map[string]alarm.Entry // by class: see Host.Unserved
}

// loadWork reads the shard's records once under each token, because only the owner writes them.
func (s *ownedShard) loadWork() error {
	if s.work.using.loaded() {
		return nil
	}
	s.work.load.Lock()
	defer s.work.load.Unlock()
	if s.work.using.loaded() {
		return nil
	}
	if s.work.office == nil { // an attempt that failed later may have opened it
		origin := post.Origin{Shard: s.lease.Shard()}
		if cluster := s.h.opts.Cluster; cluster != nil {
			origin.Cluster = cluster()
		}
		office, err := post.Open(origin, s.lease.Token(), s.lease)
		if err == nil {
			err = s.work.holds.load(s.lease)
		}
		if err != nil {
			return err
		}
		s.mu.Lock()
		s.work.office, s.work.saved = office, -saveEvery
		office.MeasureWaits(func() time.Duration { return s.h.clock() - s.opened })
		office.HeedHolds(s.work.holds.isHeld)
		s.work.courier.watchRetries()
		s.pausePost(s.drained.Paused)
		s.mu.Unlock()
		s.autostart()
		indexer{s}.planSweep(0)
	}
	if err := s.tidyStages(); err != nil {
		return err
	}
	_, err := s.work.using.load(s.lease)
	return err
}

// usesWork reports whether the object may have schedules, an expiry or index entries, as r sees it.
func (r *run) usesWork() bool {
	if r.s.work.using.known()[r.Object.Class] {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.pending.Writes) > 0 && r.pending.Find(shard.UsesKey(r.Object.Class)) >= 0
}
