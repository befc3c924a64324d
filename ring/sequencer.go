package ring

import (
	"errors"
	"time"
)

// SequencerConfig configures a Sequencer. All fields except Plan are required.
type SequencerConfig struct {
	Alive        time.Duration // a member counts as alive for this long after its last report
	ReplaceAfter time.Duration // a member is given up after this long without a report
	Plan         PlanConfig
}

// Report is what a member reports to the sequencer: its addresses, and what it knows about the
// groups that it leads.
type Report struct {
	Member Member // its State is ignored
	Epoch  Epoch  // of the newest ring that it knows
	Zone   string // "" if it names none
	Groups []GroupReport
	// Regressed are those of its replicas that have lost what they had written.
	Regressed []ReplicaID
	// Refused is set by Hear. It lists the groups whose reports were rejected as impossible.
	Refused []GroupID
}

// mostTerms is a term that no group ever reaches. A report with a higher term would make all later
// ones look old.
const mostTerms = 1 << 48

// Errors of Hear.
var (
	ErrNoMember = errors.New("ring: the report comes from a node that is not in the ring")
	ErrBehind   = errors.New(
		"ring: the reporting node knows a newer ring, made by another sequencer")
)

// GroupReport is what the leader of a group reports about it, in its term.
type GroupReport struct {
	Group GroupID
	Term  uint64
	Facts GroupFacts
}

// Sequencer decides which ring comes next, from the committed ring and the members' reports. It
// serves for one tenure of the system shard. It is a state machine without goroutines, locks or
// clocks: the same calls give the same rings. Its driver must commit each ring under the system
// shard's fence before it asks for the next one, so that each epoch has only one ring. All times
// must come from one monotonic clock.
type Sequencer struct {
	cfg     SequencerConfig
	current *Ring
	planner *Planner
	// heard is when each member last reported. For a member that has not, it is when the member was
	// added, or when this tenure began.
	heard   map[NodeID]time.Duration
	leaders map[GroupID]leaderReport
	// regressed has each member's last Report.Regressed.
	regressed map[NodeID][]ReplicaID
	zones     Zones    // replaced, never changed
	replaced  []NodeID // likewise

	confirmed map[NodeID]bool // see Facts.unconfirmed
}

type leaderReport struct {
	GroupReport
	from NodeID
}

// NewSequencer returns the sequencer of a new tenure. It has no reports yet, and treats every
// member as alive until its time to report has passed.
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

// Committed sets the committed ring. New members in it get as much time for their first report as
// all members get when a tenure begins.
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

// Current returns the committed ring, or nil before the first call of Committed.
func (q *Sequencer) Current() *Ring { return q.current }

// Hear handles a member's report. It returns ErrBehind if the member knows a newer ring. Then
// another sequencer has taken over, and this one's decisions no longer count; above all, it must
// not tell a node that it is not a member. It returns ErrNoMember if the ring does not have the
// member. If the member has a new address or a new process, Hear returns it as news, and the caller
// must change the ring with [Ring.Update]. Committed must have been called.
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
	q.regressed[m.ID] = q.current.keepOwn(m.ID, rep.Regressed)
	led := map[GroupID]bool{}
	for _, g := range rep.Groups {
		// Only a replica of the group can hold its token, and only one of them in each term. A
		// wrong report could make the planner remove copies that the group needs.
		old, known := q.leaders[g.Group]
		other := known && old.from != m.ID && now-q.heard[old.from] < q.cfg.Alive
		if !q.current.holds(m.ID, g.Group) || g.Term > mostTerms || other && old.Term == g.Term {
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

// Next returns the ring that is due now, or nil. First it gives up a member that has been dead for
// too long; lost is that member, or 0. Otherwise it returns the planner's next ring. The error is
// that of [Planner.Next].
func (q *Sequencer) Next(now time.Duration) (next *Ring, steps []Step, lost NodeID, err error) {
	facts := q.Facts(now)
	if next, lost = q.giveUp(now, facts); next != nil {
		return next, nil, lost, nil
	}
	next, steps, err = q.planner.Next(q.current, facts)
	return next, steps, 0, err
}

// giveUp gives up a member that has been dead for too long. It does so only if enough live members
// remain for all copies. Otherwise nothing could replace the member, and it may as well come back.
// blocksJoins has the exception.
func (q *Sequencer) giveUp(now time.Duration, facts *Facts) (*Ring, NodeID) {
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
		// An error means that the change would cost a group its majority now. It is tried again
		// while the member is dead.
		if next, err := q.current.Lose(m.ID, facts); err == nil {
			q.noteReplaced(m)
			return next, m.ID
		}
	}
	return nil, 0
}
