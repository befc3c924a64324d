package alarm

import (
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/turns"
	"github.com/ringfence/ringfence/store/shard"
)

// groupName is a class and a kind of entry. So a class's hanging alarms do not even hold up its own
// schedules, expiries or retries of messages.
type groupName struct {
	class string
	kind  byte // the first of the part of a shard.DueKey; 0: an alarm
}

func nameGroup(id actor.ID) groupName {
	name := groupName{class: id.Class}
	if _, part, _ := strings.Cut(id.Key, "\x00"); part != "" {
		name.kind = part[0]
	}
	return name
}

// group is what takes turns and holds places, over all shards.
type group struct {
	groupName
	recent, running, overlapping int

	// What the last Next has found.
	from   *window // the shard whose turn it is; nil: nothing is due
	next   *item   // its first alarm
	oldest *item   // of those that are due
	since  int64   // since when something has been due without a break; 0: nothing is
}

// groups has the groups that were seen. They are few, and are never forgotten.
type groups struct {
	all    []*group
	byName map[groupName]*group
	order  turns.Order[*group]
}

func (gs *groups) find(id actor.ID) *group {
	name := nameGroup(id)
	g := gs.byName[name]
	if g == nil {
		g = &group{groupName: name}
		gs.byName[name], gs.all = g, append(gs.all, g)
	}
	return g
}

func (g *group) noteDue(w *window, e *item) {
	if g.from == nil {
		g.from, g.next, g.oldest = w, e, e
	}
	if e.queue.served < g.next.queue.served {
		g.from, g.next = w, e
	}
	if e.due < g.oldest.due {
		g.oldest = e
	}
}

// pickGroup returns the group whose turn it is, of those that have something due and room for it.
// If there is none, until is when time alone may make room, or 0.
func (a *Schedule) pickGroup(now int64) (_ *group, until int64) {
	var nextSlow int64
	a.recent = slices.DeleteFunc(a.recent, func(e *item) bool {
		if e.slowAt > now {
			nextSlow = sooner(nextSlow, e.slowAt)
			return false
		}
		e.queue.group.recent--
		return true
	})
	for _, g := range a.groups.all {
		g.since = sooner(g.since, now)
		switch {
		case g.from == nil:
			g.since = 0
		case !turns.HasRoom(g.running, a.running, a.limits.Running):
		case !turns.HasRoom(g.recent, len(a.recent), a.limits.Recent):
			until = nextSlow
		default:
			a.groups.order.Add(g, 1)
			continue
		}
		a.groups.order.Remove(g)
	}
	g, _ := a.groups.order.Pop()
	return g, until
}

// Awaits notes that a delivery has begun to wait for another system. It counts as recent for
// Limits.Awaiting more. If it stopped at once, handlers with a quick Await would have no limit.
func (a *Schedule) Awaits(s ring.ShardID, t shard.Token, id actor.ID, now int64) {
	if w := a.find(s, t); w != nil {
		if e := w.entries[id]; e != nil && e.running {
			e.slowAt = min(e.slowAt, now+a.limits.Awaiting)
		}
	}
}

// BeginOverlap reports whether the work of a delivery may go on after its Done. If so, call
// EndOverlap at its end, even if the shard is closed. Limits.Running bounds such work apart.
func (a *Schedule) BeginOverlap(id actor.ID) bool {
	g := a.groups.find(id)
	if !turns.HasRoom(g.overlapping, a.overlapping, a.limits.Running) {
		return false
	}
	g.overlapping++
	a.overlapping++
	return true
}

// EndOverlap undoes BeginOverlap.
func (a *Schedule) EndOverlap(id actor.ID) {
	a.groups.find(id).overlapping--
	a.overlapping--
}

// Backlog is the entries of one class and kind that are due, and wait for a place.
type Backlog struct {
	Oldest  actor.ID
	Late    int64 // how long that one has waited on this node
	Waiting int   // in the windows
	Running int
}

// Backlogs returns what the last Next has left waiting.
func (a *Schedule) Backlogs(now int64) (all []Backlog) {
	due := map[*group]int{}
	a.eachPending(func(e *item) {
		if e.due <= now {
			due[e.queue.group]++
		}
	})
	for _, g := range a.groups.all {
		if g.from != nil && g.since != 0 && due[g] > 0 {
			// An alarm may have been set for a time long past.
			late := max(now-max(g.oldest.due, g.since), 0)
			all = append(all, Backlog{g.oldest.ID, late, due[g], g.running + g.overlapping})
		}
	}
	return all
}
