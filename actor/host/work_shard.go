package host

import (
	"maps"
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
	// using has the classes with a shard.UsesKey. It is nil until loadWork has succeeded. No event
	// passes run.body before that, so no batch has a message that the office misses.
	using atomic.Pointer[classSet]

	// The shard's lock guards the rest.
	office  *post.Office
	saving  bool                  // a timer will save the office's writes
	saved   time.Duration         // when they were last saved, by Host.clock
	running map[actor.ID][]string // the names of the schedules that run
	failing map[failingKey]failing

	unserved map[string]alarm.Entry // by class: see Host.Unserved
}

// classSet never changes.
type classSet map[string]bool

// noneUsing stands for all empty sets, so that an event has to compare only a pointer.
var noneUsing = new(classSet)

// loadWork reads the shard's records once under each token, because only the owner writes them.
func (s *ownedShard) loadWork() error {
	if s.work.using.Load() != nil {
		return nil
	}
	s.work.load.Lock()
	defer s.work.load.Unlock()
	if s.work.using.Load() != nil {
		return nil
	}
	using := classSet{}
	start, end := shard.UsesRange()
	err := s.lease.Scan(start, end, false, func(key, _ []byte) bool {
		class, _ := shard.ParseUsesKey(key)
		using[class] = true
		return true
	})
	if err != nil {
		return err
	}
	origin := post.Origin{Shard: s.lease.Shard()}
	if cluster := s.h.opts.Cluster; cluster != nil {
		origin.Cluster = cluster()
	}
	office, err := post.Open(origin, s.lease.Token(), s.lease)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.work.office, s.work.saved = office, -saveEvery
	if len(using) == 0 {
		s.work.using.Store(noneUsing)
	} else {
		s.work.using.Store(&using)
	}
	s.pausePost(s.drained.Paused)
	s.autostart()
	return nil
}

// noteUses remembers a record that has just been submitted. Call it with the lock held.
func (s *ownedShard) noteUses(w *shard.Write) {
	if class, ok := shard.ParseUsesKey(w.Key); ok {
		next := classSet{class: true}
		maps.Copy(next, *s.work.using.Load())
		s.work.using.Store(&next)
	}
}

// usesWork reports whether the object may have schedules, an expiry or index entries, as r sees it.
func (r *run) usesWork() bool {
	if (*r.s.work.using.Load())[r.Object.Class] {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.pending.Writes) > 0 && r.pending.Find(shard.UsesKey(r.Object.Class)) >= 0
}
