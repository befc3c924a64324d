package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/sleep"
)

// The additions to stored data, as gossip.Meta.Formats counts them.
const (
	formatTimes   = 1 // databases with times as SQLite writes them
	formatClosed  = 2 // records of objects that are closed for a rewind
	formatWork    = 3 // schedules, messages, expiry and index entries
	formatNewWork = 4 // what 0.3.0 has added to those

	formats = formatNewWork // of this build
)

func (k *known) newFormats() bool { return k.allRead(formatTimes) }

// newWork implements host.Options.NewWork. Like allowWork, it stays true while a member is dead.
func (k *known) newWork() bool { return k.clusterReads() > formatNewWork }

// allRead reports whether every member is known to read a format. A member that this process has
// never heard may be of 0.1.0.
func (k *known) allRead(format uint8) bool {
	r, g := k.Ring(), k.gossip.Load()
	return r != nil && g != nil && !slices.ContainsFunc(r.Members(), func(m ring.Member) bool {
		return g.Formats(m.ID) < format
	})
}

// allowWork implements host.Options.AllowWork. Unlike allRead, it does not take every member that
// it has not heard for one of 0.1.0. Otherwise a restart, or a new node, while a member is dead
// would stop all messages.
func (k *known) allowWork() error {
	if k.clusterReads() > formatWork {
		return nil
	}
	if r, g := k.Ring(), k.gossip.Load(); r != nil && g != nil {
		for _, m := range r.Members() {
			if g.Formats(m.ID) >= formatWork {
				continue
			}
			is := "runs an older version, such as 0.1.0,"
			if heard, _ := g.Heard(m.ID); !heard {
				is = "does not answer, may run version 0.1.0,"
			}
			return fmt.Errorf("the member at %s %s and could lose it; update or remove that member",
				m.Addr, is)
		}
	}
	return errors.New("this node does not know the other members yet; try again")
}

// clusterReads returns this node's gossip.Meta.AllRead.
func (k *known) clusterReads() uint8 {
	r, g := k.Ring(), k.gossip.Load()
	if r == nil || g == nil {
		return 0
	}
	var e evidence
	self := k.engine.Identity().Node
	for _, m := range r.Members() {
		if m.ID != self {
			heard, says := g.Heard(m.ID)
			e.add(heard, g.Formats(m.ID), says)
		}
	}
	return e.allRead(uint8(k.stored.Load()))
}

// evidence is what a node knows of the formats that the other members read. Its numbers are as in
// gossip.Meta.AllRead: one more than the format, and 0 for none.
type evidence struct {
	least   uint8 // of the members that were heard
	said    uint8 // the least that they say of all members
	unheard bool
}

func (e *evidence) add(heard bool, reads, says uint8) {
	if !heard {
		e.unheard = true
		return
	}
	e.least, e.said = lower(e.least, min(reads, formats)+1), lower(e.said, says)
}

// allRead concludes. For members that this process has not heard, it believes the others, who may
// have run while this node did not. Without them it believes what it has stored.
func (e *evidence) allRead(stored uint8) uint8 {
	heard := lower(e.least, formats+1)
	switch {
	case e.unheard && e.said != 0:
		return min(heard, e.said)
	case e.unheard && (stored != 0 || heard > formats):
		return min(heard, stored)
	}
	return heard
}

// lower is min, where 0 is no number.
func lower(a, b uint8) uint8 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

const allReadRecord = "formats"

// trackFormats announces and stores what all members read, until ctx ends.
func (k *known) trackFormats(ctx context.Context) error {
	b, _, err := k.engine.Record(allReadRecord)
	if len(b) == 1 {
		k.stored.Store(uint32(b[0]))
	}
	for err == nil {
		if n := k.clusterReads(); n != 0 {
			if k.gossip.Load().SetAllRead(n); k.stored.Swap(uint32(n)) != uint32(n) {
				err = k.engine.PutRecord(allReadRecord, []byte{n})
			}
		}
		if sleep.For(ctx, time.Second) != nil {
			return nil
		}
	}
	return err
}
