package heal

import (
	"context"
	"slices"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/internal/heal/verdict"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/hedge"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/transport"
)

// Request asks a member for its sound replicas. Its body is a request, and its answer a response.
const Request = "soundness"

type request struct {
	Node  ring.NodeID `msgpack:"node"`
	Epoch ring.Epoch  `msgpack:"epoch"`
	// Damage is what the sender has to report, or nil. It may be unable to run, and to tell doctor.
	Damage *ops.Damage `msgpack:"damage,omitempty"`
}

type response struct {
	Ring  []byte                           `msgpack:"ring,omitempty"` // if it is newer
	Sound map[ring.ReplicaID]verdict.Sound `msgpack:"sound"`
	// Damaged are the nodes that have lately reported damage to the sender.
	Damaged []ring.NodeID `msgpack:"damaged,omitempty"`

	// These answer a node that the ring lacks. With neither, it was removed.
	IsReplaced bool `msgpack:"replaced,omitempty"`
	IsUnsure   bool `msgpack:"unsure,omitempty"`
}

// AskFunc sends Request to a member.
type AskFunc func(ctx context.Context, to ring.Member, body []byte) ([]byte, error)

// poll is one round of requests to all other members.
type poll struct {
	self    ring.NodeID
	ring    *ring.Ring // the newest that any of them has
	sound   map[ring.Replica]*verdict.Sound
	decided map[ring.NodeID]bool             // it has answered, or is known to be damaged
	says    map[ring.NodeID]verdict.Standing // counts only if the ring lacks self
}

const pollTime = 3 * time.Second

// takePoll asks the members of r, and the visible ones, which r may be too old to have.
func takePoll(ctx context.Context, ask AskFunc, self ring.NodeID, r *ring.Ring,
	visible []ring.Member, damage *ops.Damage) *poll {
	p := &poll{self: self, ring: r, sound: map[ring.Replica]*verdict.Sound{},
		decided: map[ring.NodeID]bool{}, says: map[ring.NodeID]verdict.Standing{}}
	body, err := msgpack.Marshal(request{self, r.Epoch(), damage})
	if err != nil {
		return p
	}

	type answer struct {
		from ring.NodeID
		response
	}
	ctx, cancel := context.WithTimeout(ctx, pollTime)
	defer cancel()
	others := slices.DeleteFunc(slices.Clone(r.Members()),
		func(m ring.Member) bool { return m.ID == self })
	for _, m := range visible {
		if _, isKnown := r.Member(m.ID); !isKnown {
			others = append(others, m)
		}
	}
	for a := range hedge.Answers(ctx, others, func(ctx context.Context, m ring.Member) *answer {
		a := &answer{from: m.ID}
		b, err := ask(ctx, m, body)
		if err != nil || transport.DecodeBody(b, &a.response) != nil {
			return nil
		}
		return a
	}) {
		if a != nil {
			p.add(a.from, &a.response)
		}
	}
	return p
}

func (p *poll) add(from ring.NodeID, r *response) {
	p.decided[from] = true
	for _, id := range r.Damaged {
		p.decided[id] = true
	}
	for id, s := range r.Sound {
		p.sound[ring.Replica{ID: id, Node: from}] = &s
	}

	if r.IsReplaced {
		p.says[from] = verdict.Replaced
	} else if !r.IsUnsure {
		p.says[from] = verdict.Removed
	}

	newer, err := ring.Decode(r.Ring)
	if err == nil && p.ring.WhyImplausible(newer) == "" && newer.Epoch() > p.ring.Epoch() {
		p.ring = newer
	}
}

func (p *poll) findSound(rep ring.Replica) *verdict.Sound {
	return p.sound[ring.Replica{ID: rep.ID, Node: rep.Node}]
}

func (p *poll) hasMajority() bool { return verdict.HasSoundMajority(p.ring, p.self, p.findSound) }

// addTo returns the facts with what the members have said.
func (p *poll) addTo(f verdict.Facts) verdict.Facts {
	mayBeSound := func(rep ring.Replica) *verdict.Sound { // once all answer, and all changes end
		if p.findSound(rep) == nil && p.decided[rep.Node] {
			return nil
		}
		return &verdict.Sound{}
	}

	f.Standing = verdict.StandingOf(p.ring, p.self, p.says)
	if p.hasMajority() {
		f.Replicas = verdict.Enough
	} else if !verdict.HasSoundMajority(p.ring, p.self, mayBeSound) {
		f.Replicas = verdict.TooFew
	}
	return f
}

func isWornOut(rebuilds []store.Rebuild) bool {
	var times []time.Time
	for _, r := range rebuilds {
		times = append(times, r.At)
	}
	return verdict.IsWornOut(times, time.Now())
}

// obstacles has the ops.Damage.Obstacle for each reason not to rebuild.
var obstacles = map[verdict.Reason]string{
	verdict.Unconfirmed:     ops.Unconfirmed,
	verdict.NoMemberFile:    ops.NoMemberFile,
	verdict.NoSoundMajority: ops.NoSoundMajority,
	verdict.WornOut:         ops.WornOut,
	verdict.SilentPeers:     ops.SilentPeers,
}
