package ring

import (
	"errors"
	"time"
)

// SequencerConfig configures a Sequencer. All fields except Plan are required.
type SequencerConfig struct {
	Alive        time.Duration // how long a member counts as alive after its last report
	ReplaceAfter time.Duration // how long a member may be silent before it is declared lost
	Plan         PlanConfig
}

// A Report tells the sequencer a member's addresses and the state of the groups it leads.
type Report struct {
	Member Member // Member.State is ignored
	Epoch  Epoch  // the newest epoch the member knows
	Zone   string // "" if none is configured
	Groups []GroupReport
	// Regressed lists the member's replicas that lost data they had written.
	Regressed []ReplicaID
	// Refused is set by Hear. It lists the groups whose reports were rejected as impossible.
	Refused []GroupID
}

// maxTerm is a term that no group ever reaches. Accepting a report with a higher term would make
// all later reports look old.
const maxTerm = 1 << 48

// Errors returned by [Sequencer.Hear].
var (
	ErrNoMember = errors.New("ring: the report comes from a node that is not in the ring")
	ErrBehind   = errors.New(
		"ring: the reporting node knows a newer ring, made by another sequencer")
)

// A GroupReport is a leader's report on its group, tagged with the leader's term.
type GroupReport struct {
	Group GroupID
	Term  uint64
	Facts GroupFacts
}

// A Sequencer decides which ring comes next, based on the committed ring and the members' reports.
// It serves for one tenure of the system shard, and is a deterministic state machine without
// goroutines, locks or clocks.
//
// The driver must commit each ring under the system shard's fence before asking for the next, so
// that no two rings share an epoch. All times must come from the same monotonic clock.
type Sequencer struct {
	cfg     SequencerConfig
	current *Ring
	planner *Planner
	// heard records when each member last reported. Until a member's first report, it records when
	// the member was added or this tenure began.
	heard   map[NodeID]time.Duration
	leaders map[GroupID]leaderReport
	// regressed holds each member's latest Report.Regressed.
	regressed map[NodeID][]ReplicaID
	zones     Zones    // copy-on-write
	replaced  []NodeID // copy-on-write

	confirmed map[NodeID]bool // see Facts.unconfirmed
}

type leaderReport struct {
	GroupReport
	from NodeID
}

// NewSequencer returns a sequencer for a new tenure. Having no reports yet, it treats every member
// as alive until that member's report is overdue.
func NewSequencer(cfg SequencerConfig) *Sequencer {
	return &Sequencer{
		cfg:     cfg,
		planner: NewPlanner(cfg.Plan),
		heard:   map[NodeID]time.Duration{},
		leaders: map[GroupID]leaderReport{},

		regressed: map[NodeID][]ReplicaID{},
		confirmed: map[NodeID]bool{},
	}
}

// Committed sets the committed ring. Newly added members get as long to send their first report as
// all members get at the start of a tenure.
func (q *Sequencer) Committed(now time.Duration, r *Ring) {
	q.current = r
	q.forgetZones()
	for _, m := range r.Members() {
		if _, known := q.heard[m.ID]; !known {
			q.heard[m.ID] = now
			clear(q.confirmed)
		}
	}
}

// Current returns the committed ring, or nil if Committed has not been called.
func (q *Sequencer) Current() *Ring { return q.current }

// Hear processes a member's report. Committed must be called first. If the member's address or boot
// ID changed, Hear returns the updated member as news, which the caller must record with
// [Ring.Update].
//
// Hear returns [ErrNoMember] if the sender is not in the ring, and [ErrBehind] if the sender knows
// a newer ring. ErrBehind means that another sequencer has taken over and this one's decisions no
// longer count. In particular, it must not tell any node that it is not a member.
func (q *Sequencer) Hear(now time.Duration, rep *Report) (news *Member, err error) {
	if rep.Epoch > q.current.Epoch() {
		return nil, ErrBehind
	}
	m, ok := q.current.Member(rep.Member.ID)
	if !ok {
		return nil, ErrNoMember
	}
	q.heard[m.ID] = now
	q.confirmed[m.ID] = true
	q.setZone(m.ID, rep.Zone)
	q.regressed[m.ID] = q.current.ownReplicas(m.ID, rep.Regressed)
	led := map[GroupID]bool{}
	for _, g := range rep.Groups {
		// Only a group's own replicas can hold its token, and only one per term. Believing a false
		// report could make the planner remove replicas that the group needs.
		old, known := q.leaders[g.Group]
		other := known && old.from != m.ID && now-q.heard[old.from] < q.cfg.Alive
		if !q.current.holds(m.ID, g.Group) || g.Term > maxTerm || other && old.Term == g.Term {
			rep.Refused = append(rep.Refused, g.Group)
			continue
		}
		led[g.Group] = true
		if !other || old.Term < g.Term {
			q.leaders[g.Group] = leaderReport{g, m.ID}
		}
	}
	for g, old := range q.leaders {
		if old.from == m.ID && !led[g] {
			delete(q.leaders, g)
		}
	}
	at := rep.Member
	at.State = m.State
	if at == m {
		return nil, nil
	}
	return &at, nil
}

// Facts returns what members have reported recently.
func (q *Sequencer) Facts(now time.Duration) *Facts {
	f := &Facts{Now: now, Nodes: map[NodeID]NodeFacts{}, Groups: map[GroupID]GroupFacts{},
		Zones: q.zones}
	for _, m := range q.current.Members() {
		f.Nodes[m.ID] = NodeFacts{Alive: now-q.heard[m.ID] < q.cfg.Alive}
		f.Regressed = append(f.Regressed, q.regressed[m.ID]...)
		if !q.confirmed[m.ID] {
			f.unconfirmed = append(f.unconfirmed, m.ID)
		}
	}
	for g, r := range q.leaders {
		if f.Nodes[r.from].Alive {
			f.Groups[g] = r.Facts
		}
	}
	return f
}

// Next returns the ring that is due now, or nil. If a member has been dead for too long, that ring
// declares it lost, and lost is its ID. Otherwise lost is 0, and the other results come from
// [Planner.Next].
func (q *Sequencer) Next(now time.Duration) (next *Ring, steps []Step, lost NodeID, err error) {
	facts := q.Facts(now)
	if next, lost = q.declareLost(now, facts); next != nil {
		return next, nil, lost, nil
	}
	next, steps, err = q.planner.Next(q.current, facts)
	return next, steps, 0, err
}

// declareLost declares a member lost once it has been dead for too long, provided that enough live
// members remain to hold every replica. With fewer, nothing could replace the member, so it may as
// well be allowed to return. See blocksJoins for the exception.
func (q *Sequencer) declareLost(now time.Duration, facts *Facts) (*Ring, NodeID) {
	able := 0
	for _, m := range q.current.Members() {
		if m.State.Stays() && facts.Nodes[m.ID].Alive {
			able++
		}
	}
	for _, m := range q.current.Members() {
		if m.State == Lost || now-q.heard[m.ID] < q.cfg.ReplaceAfter {
			continue
		}
		if able < q.current.Replicas() && !q.current.blocksJoins(m) {
			continue
		}
		// Lose fails if the change would currently cost a group its majority. Later calls retry for
		// as long as the member stays dead.
		if next, err := q.current.Lose(m.ID, facts); err == nil {
			q.noteReplaced(m)
			return next, m.ID
		}
	}
	return nil, 0
}
