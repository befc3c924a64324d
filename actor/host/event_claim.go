package host

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/claim"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/store/shard"
)

// This file is the loop around package claim. An event has its turn only from its first part to the
// end of its fold, which waits for no code of a class. If it kept the turn any longer, events that
// call each other would deadlock.

// claims has the large events of a node. Its lock guards each claim, and is taken last.
type claims struct {
	mu sync.Mutex
	claim.Queue
}

func (h *Host) withClaims(fn func(*claim.Queue)) {
	h.claims.mu.Lock()
	defer h.claims.mu.Unlock()
	fn(&h.claims.Queue)
}

// awaitRoom waits until the event may store its parts, or the rest of them. others are the writes
// of the batch that will commit them.
func (st *staging) awaitRoom(others []shard.Write) *actor.Error {
	r, h := st.r, st.r.s.h
	c := st.feed.claim
	h.withClaims(func(q *claim.Queue) {
		q.Wait(c, uint64(st.overflow.Bytes()), h.clock(), rand.Float64())
	})

	for {
		room := claim.Room{Disk: h.opts.measureDisk(), Scarce: spacing{r}.IsScarce()}
		var err error
		if room.Fits, err = st.fits(others, room.Disk); err != nil {
			return st.explain(err)
		}

		var verdict claim.Verdict
		h.withClaims(func(q *claim.Queue) { verdict = q.Judge(c, room, h.clock()) })
		switch verdict {
		case claim.Store:
			return nil
		case claim.GiveUp:
			return st.refuse()
		}

		time.Sleep(claim.Poll)
		if err := r.b.standing(r); err != nil {
			return st.explain(err)
		}
	}
}

// fits reports whether the disks have room for the rest of the event, or the event makes some.
func (st *staging) fits(others []shard.Write, disk limit.Disk) (bool, error) {
	space := spacing{st.r}
	short := space.applies()
	st.usesReserve = short
	if short {
		disk = disk.AtReserve()
	} else if !space.isLimited() || disk.AdmitsParts(st.feed.claim.Rest()/2) {
		return true, nil
	}

	if st.growth == nil {
		g, err := space.measure(others, st.overflow)
		if err != nil {
			return false, err
		}
		st.growth = &g
	}
	return disk.AdmitsDeletion(*st.growth, uint64(st.overflow.Bytes())), nil
}

// refuse counts an event that does not fit, and returns its error.
func (st *staging) refuse() *actor.Error {
	st.r.s.h.counts.noSpace.Add(1)
	e := noSpaceError(st.r.Object)
	if st.growth.Deletes {
		e.Message = "cannot change so much at once: " + seam.NoSpace + ", so nothing was stored; " +
			"delete less at a time, or enlarge the disks that `ringfence doctor` names"
	}
	return e
}
