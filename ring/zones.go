package ring

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Zones maps members to their zones, omitting members without one. A zone is a set of nodes that
// may fail together. Zones are not part of a [Ring]; the system shard stores them in a separate
// record.
type Zones map[NodeID]string

// maxZone is the maximum length of a zone name.
const maxZone = 63

// CheckZone returns an error unless name is a valid zone name.
func CheckZone(name string) error {
	other := func(c rune) bool {
		return !('a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' ||
			c == '.' || c == '-')
	}
	if name == "" || len(name) > maxZone || strings.ContainsFunc(name, other) {
		return errors.New("want 1 to 63 letters, digits, dots and dashes, such as eu-west-1a")
	}
	return nil
}

// of returns the given members' zones. It returns nil if any member lacks a zone, because zones
// then do not apply.
func (z Zones) of(members []NodeID) Zones {
	if len(z) == 0 {
		return nil
	}
	out := make(Zones, len(members))
	for _, id := range members {
		out[id] = z[id]
		if z[id] == "" {
			return nil
		}
	}
	return out
}

// spreading returns the given members' zones, or nil if they do not affect placement. A single zone
// does not, so putting all nodes in the same zone yields the same placement as using none.
func (z Zones) spreading(members []NodeID) Zones {
	z = z.of(members)
	if z == nil || !slices.ContainsFunc(members,
		func(id NodeID) bool { return z[id] != z[members[0]] }) {
		return nil
	}
	return z
}

// count returns how many of the nodes are in each zone.
func (z Zones) count(nodes []NodeID) map[string]int {
	copies := map[string]int{}
	for _, id := range nodes {
		copies[z[id]]++
	}
	return copies
}

// barred returns the indexes of the nodes in all that cannot take a group's next replica. A node is
// barred if it already holds one, or if its zone holds more replicas than another zone with a free
// node.
func (z Zones) barred(all, have []NodeID) (out []int) {
	copies, fewest := z.count(have), len(have)
	for _, id := range all {
		if !slices.Contains(have, id) {
			fewest = min(fewest, copies[z[id]])
		}
	}
	for i, id := range all {
		if slices.Contains(have, id) || copies[z[id]] > fewest {
			out = append(out, i)
		}
	}
	return out
}

// free returns the indexes of the nodes in all that are not barred.
func (z Zones) free(all, have []NodeID) (out []int) {
	barred := z.barred(all, have)
	for i := range all {
		if _, found := slices.BinarySearch(barred, i); !found {
			out = append(out, i)
		}
	}
	return out
}

// spread picks n candidates, spread across the zones as evenly as possible. Earlier candidates win
// ties.
func (z Zones) spread(candidates []NodeID, n int) (out []NodeID) {
	for len(out) < n {
		out = append(out, candidates[z.free(candidates, out)[0]])
	}
	return out
}

// spreadSystem implements wantedSystem for a cluster with zones, keeping as many current nodes as
// an even spread allows. If three of five voters would share a zone, losing that zone would stop
// the group, so it uses only three voters.
func spreadSystem(a Assignment, stay []NodeID, f *Facts, z Zones) []NodeID {
	candidates := presentSystem(a, stay, f)
	for _, alive := range [...]bool{true, false} {
		for _, id := range stay {
			if f.Nodes[id].Alive == alive && !slices.Contains(candidates, id) {
				candidates = append(candidates, id)
			}
		}
	}
	out := z.spread(candidates, SystemVoters(len(stay)))
	if len(out) == 5 && slices.Max(slices.Collect(maps.Values(z.count(out)))) >= 3 {
		return out[:3]
	}
	return out
}

// Tolerates returns how many zones, in the worst case, can fail without stopping a group that has
// the given live voters and can afford to lose spare of them. A voter without a zone might be in
// any zone.
func (z Zones) Tolerates(live []NodeID, spare int) (zones int) {
	copies := z.count(live)
	spare -= copies[""]
	delete(copies, "")
	for _, n := range slices.Backward(slices.Sorted(maps.Values(copies))) {
		if spare -= n; spare < 0 {
			break
		}
		zones++
	}
	return zones
}

// Zones returns the members' zones, which the caller must not modify. The driver must store them no
// later than the next ring, and pass them to the next tenure with SetZones. Otherwise that tenure
// would move replicas as if there were no zones, until every member had reported.
func (q *Sequencer) Zones() Zones { return q.zones }

// SetZones restores the zones stored by an earlier tenure. Call it before Committed.
func (q *Sequencer) SetZones(z Zones) { q.zones = maps.Clone(z) }

// setZone records a member's zone. A member reporting no zone keeps its previous one, so that one
// forgotten flag does not disable zones for the whole cluster.
func (q *Sequencer) setZone(id NodeID, zone string) {
	if q.zones[id] == zone || CheckZone(zone) != nil {
		return
	}
	z := Zones{}
	maps.Copy(z, q.zones) // callers may still hold the old map
	z[id] = zone
	q.zones = z
}

// forgetZones drops the zones of nodes that are no longer members.
func (q *Sequencer) forgetZones() {
	q.zones = maps.Clone(q.zones) // callers may still hold the old map
	maps.DeleteFunc(q.zones, func(id NodeID, _ string) bool {
		_, member := q.current.Member(id)
		return !member
	})
}

// Admit calls [Ring.Admit] on the committed ring and records the node's zone, which may be "". Once
// zones apply, it refuses a new node without one, since that node would disable them.
func (q *Sequencer) Admit(m Member, zone string) (*Ring, error) {
	_, member := q.current.Member(m.ID)
	if zone != "" {
		if err := CheckZone(zone); err != nil {
			return nil, fmt.Errorf("node %s cannot be admitted: --zone %.80q: %w", m.ID, zone, err)
		}
	} else if z := q.zones.of(q.current.staying()); z != nil && !member {
		names := slices.Compact(slices.Sorted(maps.Values(z)))
		return nil, fmt.Errorf("node %s cannot be admitted: it has no zone, and all members have "+
			"one (%s); start it with --zone", m.ID, strings.Join(names, ", "))
	}
	next, err := q.current.Admit(m)
	if err != nil {
		return nil, err
	}
	q.setZone(m.ID, zone)
	q.KeepOut(m.ID) // otherwise a leave or remove would delete the entry but keep the member
	return next, nil
}
