package ring

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Zones has the zone of each member that has one. A zone is a set of nodes that may fail together.
// Zones are no part of a [Ring]: the system shard keeps them in a record of their own.
type Zones map[NodeID]string

// maxZone is the longest name of a zone.
const maxZone = 63

// CheckZone returns an error unless name can be the name of a zone.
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

// of returns the zones of these members if each has one, and else nil: only then do zones count.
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

// spreading returns the zones of these members if they affect placement, and else nil. A single
// zone does not, so an operator who gives all nodes the same one gets the placement without zones.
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

// barred returns the positions in all of the nodes that cannot take a group's next replica: those
// that have one, and those whose zone has more copies than another zone with a free node.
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

// free returns the positions in all that are not barred.
func (z Zones) free(all, have []NodeID) (out []int) {
	barred := z.barred(all, have)
	for i := range all {
		if _, found := slices.BinarySearch(barred, i); !found {
			out = append(out, i)
		}
	}
	return out
}

// spread picks n of the candidates, as evenly over the zones as possible, and else the first ones.
func (z Zones) spread(candidates []NodeID, n int) (out []NodeID) {
	for len(out) < n {
		out = append(out, candidates[z.free(candidates, out)[0]])
	}
	return out
}

// spreadSystem is wantedSystem for a cluster with zones. It keeps as many present nodes as an even
// spread allows. Five voters with three in one zone would stop with that zone, so it takes three
// voters then.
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

// Tolerates returns how many zones may fail, whichever they are, for a group that has these live
// voters and may lose spare of them. A voter without a zone may be in any zone.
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

// Zones returns the members' zones. The caller must not change them. A driver stores them no later
// than the next ring, and gives them to the next tenure with SetZones. Otherwise that tenure would
// move replicas as if there were no zones, for as long as one member does not report.
func (q *Sequencer) Zones() Zones { return q.zones }

// SetZones sets the zones that an earlier tenure has stored. Call it before Committed.
func (q *Sequencer) SetZones(z Zones) { q.zones = maps.Clone(z) }

// setZone notes a member's zone. A member that names none keeps its own: one forgotten flag must
// not turn zones off for the whole cluster.
func (q *Sequencer) setZone(id NodeID, zone string) {
	if q.zones[id] == zone || CheckZone(zone) != nil {
		return
	}
	z := Zones{}
	maps.Copy(z, q.zones) // callers hold the old map
	z[id] = zone
	q.zones = z
}

// forgetZones drops the zones of nodes that are no members.
func (q *Sequencer) forgetZones() {
	q.zones = maps.Clone(q.zones) // callers hold the old map
	maps.DeleteFunc(q.zones, func(id NodeID, _ string) bool {
		_, member := q.current.Member(id)
		return !member
	})
}

// Admit is [Ring.Admit] on the committed ring, for a node in a zone, or in none if zone is "". Once
// zones count, it refuses a new node without one, which would turn them off.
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
	q.KeepOut(m.ID) // otherwise a leave or remove would delete the entry, and keep the member
	return next, nil
}
