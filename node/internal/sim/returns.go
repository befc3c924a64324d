package sim

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/internal/heal/verdict"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// This file plays what the packages heal and control do for a node that the ring has dropped.

// replacedKey is the key of ring.Sequencer.Replaced in the system shard.
var replacedKey = shard.SystemKey("replaced")

// A run is short, so a node asks more often than in production, and gives up sooner.
const (
	askPause    = 250 * time.Millisecond
	askPatience = 2 * time.Second
)

func encodeIDs(ids ...ring.NodeID) (b []byte) {
	for _, id := range ids {
		b = binary.BigEndian.AppendUint64(b, uint64(id))
	}
	return b
}

func decodeIDs(value string) (ids []ring.NodeID) {
	for b := range slices.Chunk([]byte(value), 8) {
		ids = append(ids, ring.NodeID(binary.BigEndian.Uint64(b)))
	}
	return ids
}

// endForgotten ends a node that has learned that it is no member.
func (n *node) endForgotten() {
	if !n.w.cfg.Profile.Turnover {
		isNeeded := n.isNeededBack()
		n.leave()
		if isNeeded {
			n.joinAsNew()
		}
		return
	}

	n.crash()
	n.inc++ // the verdict decides on the next start
	known := n.ring
	if known == nil {
		known = n.w.first
	}
	n.askStanding(known, n.w.now+askPatience)
}

// isNeededBack reports whether a sequencer has given this node up, and too few others remain.
//
// In production every replaced node returns. Without Profile.Turnover only these do, so that seeds
// keep their meaning. They must: a sequencer gives up a silent joining member even if no other can
// replace it, and letGo and spares have counted on that member.
func (n *node) isNeededBack() bool {
	w := n.w
	others := 0
	for _, o := range w.nodes {
		if o.name != 0 && !w.going[o.name] && !w.isGivenUp(o.name) {
			others++
		}
	}
	return w.isGivenUp(n.name) && !w.going[n.name] && others < w.least
}

func (w *world) isGivenUp(id ring.NodeID) bool {
	f := w.fates[id]
	return f != nil && f.isGivenUp
}

func (n *node) joinAsNew() {
	n.becomeNew(false)
	n.startAfter(askPause)
}

// askStanding polls the other nodes until verdict.Decide has a result.
func (n *node) askStanding(known *ring.Ring, limit time.Duration) {
	w, inc := n.w, n.inc
	newest, says := known, map[ring.NodeID]verdict.Standing{}
	for _, o := range w.nodes {
		if !o.answers(n) || w.faulty(drop) && w.chance(w.net.loss) {
			continue
		}
		if o.ring.Epoch() > newest.Epoch() {
			newest = o.ring
		}
		says[o.name] = o.readStanding(n.name, known.Epoch())
	}

	f := verdict.Facts{Damage: n.knownDamage(), TimedOut: w.now >= limit,
		Standing: verdict.StandingOf(newest, n.name, says)}
	if f.Standing == verdict.Member { // no member that knows better has answered
		f.Standing = verdict.Missing
	}
	d := verdict.Decide(f)
	w.trace("verdict", uint64(n.name), uint64(d.Action), uint64(d.Reason))

	switch {
	case d.Action == verdict.Wait:
		w.stats.Turnover[undecidedPolls]++
		w.after(askPause, func() {
			if n.inc == inc {
				n.askStanding(newest, limit)
			}
		})
	case d.Action == verdict.JoinAsNew:
		w.checkSetAside(n)
		n.joinAsNew()
	case d.Reason == verdict.NoVerdict:
		n.startAfter(askPause)
	default:
		w.checkKeptOut(n)
		n.leave()
	}
}

// readStanding returns what this node's stored replica of the system shard says of another node.
func (n *node) readStanding(id ring.NodeID, epoch ring.Epoch) verdict.Standing {
	img := n.disk.cur[0]
	if _, isMember := n.ring.Member(id); isMember || img == nil || n.ring.Epoch() < epoch {
		return verdict.Missing
	}
	r, err := ring.Decode([]byte(img.kv[string(ringKey)]))
	if err != nil {
		return verdict.Missing
	}

	return verdict.Record{
		Ring:     r,
		Replaced: decodeIDs(img.kv[string(replacedKey)]),
		IsBehind: (img.applied < img.last() || img.regressed) && !mutant.has(answersBehind),
	}.Standing(id, epoch)
}
