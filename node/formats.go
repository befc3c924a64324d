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

// formats is the ring.Format of this build, as gossip.Meta carries it.
const formats = uint8(ring.Format070)

// hasFormat reports whether every member reads f. For a member that this process has not heard, it
// believes the other members or its own record. Otherwise a restart, or a new node, while a member
// is dead would stop all messages.
func (k *known) hasFormat(f ring.Format) bool { return k.clusterReads() > uint8(f) }

// checkFormat implements host.Options.CheckFormat.
func (k *known) checkFormat(f ring.Format) error {
	if k.hasFormat(f) {
		return nil
	}
	if r, g := k.Ring(), k.gossip.Load(); r != nil && g != nil {
		for _, m := range r.Members() {
			if g.Formats(m.ID) >= uint8(f) {
				continue
			}
			is := "runs an older version"
			if heard, _ := g.Heard(m.ID); !heard {
				is = "does not answer, may run an older version,"
			}
			return fmt.Errorf("the member at %s %s and could lose it; update or remove that member",
				m.Addr, is)
		}
	}
	return errors.New("this node does not know the other members yet; try again")
}

// heardFormat is a stricter hasFormat: this process has heard from every member that it reads f.
func (k *known) heardFormat(f ring.Format) bool {
	r, g := k.Ring(), k.gossip.Load()
	return r != nil && g != nil && !slices.ContainsFunc(r.Members(), func(m ring.Member) bool {
		return g.Formats(m.ID) < uint8(f)
	})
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
// have run while this node did not. Without them it believes what it has stored. With neither it
// knows nothing, unless it has heard a member of 0.1.0, than which none is older.
func (e *evidence) allRead(stored uint8) uint8 {
	heard := lower(e.least, formats+1)
	switch {
	case e.unheard && e.said != 0:
		return min(heard, e.said)
	case e.unheard && (stored != 0 || heard > 1):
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
			k.gossip.Load().SetAllRead(n)
			if k.stored.Swap(uint32(n)) != uint32(n) {
				err = k.engine.PutRecord(allReadRecord, []byte{n})
			}
		}
		if sleep.For(ctx, time.Second) != nil {
			return nil
		}
	}
	return err
}
