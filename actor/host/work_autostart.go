package host

import (
	"math/rand/v2"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/contents"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// autostart activates the shard's objects that actor.Autostart names, unless an earlier owner has.
// The classes name the objects, so nothing is stored until it is done.
func (s *ownedShard) autostart() {
	if s.h.opts.NoAutostart {
		return
	}
	for name, cl := range s.h.classes {
		for _, key := range cl.Autostart() {
			id, in := actor.ID{Class: name, Key: key}, ring.ShardID(0)
			if s.h.opts.ShardOf != nil {
				in = s.h.opts.ShardOf(id)
			}
			if in == s.lease.Shard() {
				go s.start(cl, id)
			}
		}
	}
}

// start tries until the object has been activated, or the token or the host ends.
func (s *ownedShard) start(cl *class, id actor.ID) {
	if !s.h.awaitWork() {
		return
	}

	key := failingKey{id, KindAutostart, ""}
	defer s.recovers(key)
	for f := (retry.Failure{}); !s.over.Load(); {
		pause := time.Second
		_, started, errRead := s.lease.Get(shard.StartedKey(id.Class, id.Key))
		if started && errRead == nil {
			return
		}
		if errRead == nil && !s.work.holds.isHeld(id) {
			e := &startEvent{call: Call{Object: id, Method: "Autostart"},
				ended: make(chan *actor.Error, 1)}
			s.deliverOwn(cl, e, &e.call)
			err := <-e.ended
			if err == nil || s.over.Load() {
				return
			}
			f = f.After(afterMilli(), textOf(err), rand.Float64())
			pause = time.Until(time.UnixMilli(f.Retry))
			s.fails(key, failing{Failure: f})
			s.h.log.Warn("cannot activate an object for Autostart", "effect", "it is retried",
				"object", id, "error", f.Error)
		}
		select {
		case <-time.After(pause):
		case <-s.h.stop:
			return
		}
	}
}

// startEvent runs only the constructor.
type startEvent struct {
	call  Call
	ended chan *actor.Error
	mark  []byte // the value of the shard.StartedKey
}

func (e *startEvent) execute(r *run) ending {
	if end := r.admitCode(r.s.probation.orphan != 0); end != notEnded {
		return end
	}
	if err := r.fetch(); err != nil {
		return r.fail(skipped, notRun(err))
	}
	// If the object cannot be read, it gets no fingerprint, and an import leaves it alone.
	wasEmpty := false
	_, _ = r.planContents(func(o *contents.Object) (_ []shard.Write, err error) {
		wasEmpty, err = o.IsEmpty()
		return nil, err
	})
	if end := r.activate(); end != notEnded {
		return end
	}
	if wasEmpty {
		_, _ = r.planContents(func(o *contents.Object) (_ []shard.Write, err error) {
			e.mark, err = o.Fingerprint()
			return nil, err
		})
	}
	return returned
}

// lastBatch adds the record to the constructor's writes, so that both take effect or neither.
func (e *startEvent) lastBatch(r *run, writes []shard.Write) []shard.Write {
	r.unconfirmed = false
	return append(writes[:len(writes):len(writes)],
		shard.Write{Key: shard.StartedKey(r.Object.Class, r.Object.Key),
			Value: append([]byte{}, e.mark...)})
}

func (e *startEvent) submitted(*run)              {}
func (e *startEvent) respond(_ *run, res *Result) { e.ended <- res.Err }

func (e *startEvent) refuse(r *run, _ tenure.Why, _ actor.Outcome, _ *shard.MovedError) {
	e.ended <- r.s.h.elsewhere(r.Object, moving)
}
