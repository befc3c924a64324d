package group

import (
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/script"
)

// TestScripts plays testdata/*.txt. Each script starts with replicas 1, 2 and 3, all voters. A tick
// is 50 ms, and a promise lasts 8 ticks. Numbers name replicas, and the lines below each command
// show what the replicas did.
//
//	campaign 1          1 starts an election; otherwise nobody does in the first 15 ticks
//	leader 1            1 is elected; nothing is printed
//	tick 8              8 ticks pass, with their heartbeats and promise requests
//	show                each replica's role, promise and lease
//	successors 1        who could take over from 1 now, and who may lead after the next ring
//	confirm 1           the owner at 1 asks a majority whether it still leads
//	commit 1 k=v        the owner at 1 submits a batch
//	mark 1 7, lift 1 7  the backup writer marks 1 in round 7, or lifts that mark
//	marked 1 7          that mark's state
//	read k              what the replicas have stored under a key
//	hand-over 1 2       1 releases its token and transfers leadership to 2
//	transfer 1 2        1 transfers leadership to 2 without a release
//	cut 1 2, join 1 2   these replicas are disconnected, or reconnected
//	delay 1 2, arrive 1 2   messages from 1 to 2 are held up, or all delivered
//	stick 1, sync 1     1's disk stops storing, or stores everything pending
//	decline 1           1's node is about to stop
//	stall 1, go-on 1    1's disk is stalled, or works again
//	restart 1 [lame]    1 restarts; with lame, it has lost the end of its log
//	truncate 1          1 drops its applied log, so others get a snapshot instead
//	start 4             start an empty replica
//	ring 2 1 2 +3 [@1]  ring 2 lists voters 1 and 2 and learner 3; with @1, only 1 knows it
func TestScripts(t *testing.T) { script.Play(t, "testdata/*.txt", play) }

// patience makes Raft draw its longest election timeout, 15 ticks, so that elections start only
// where a script says so.
type patience struct{}

func (patience) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = 0xff
	}
	return len(b), nil
}

func play(t *testing.T, text string) string {
	defer func(r io.Reader) { rand.Reader = r }(rand.Reader)
	rand.Reader = patience{}
	p := &player{cluster: newCluster(t), leads: map[uint64]bool{}}
	p.listens = p
	for line := range strings.Lines(text) {
		if line = strings.TrimRight(line, "\n"); strings.HasPrefix(line, "  ") {
			continue
		}
		fmt.Fprintln(&p.out, line)
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
			p.command(words[0], words[1:])
			p.pump()
		}
	}
	return p.out.String()
}

// player prints what a cluster does.
type player struct {
	*cluster
	out   strings.Builder
	quiet bool
	round uint64 // the last confirming round
	leads map[uint64]bool
}

func (p *player) say(format string, args ...any) {
	if !p.quiet {
		fmt.Fprintf(&p.out, "  "+format+"\n", args...)
	}
}

func (p *player) number(word string) uint64 {
	n, err := strconv.ParseUint(word, 10, 64)
	if err != nil {
		p.t.Fatal(err)
	}
	return n
}

func (p *player) command(name string, args []string) {
	var ids []uint64
	if name != "commit" && name != "read" && name != "ring" {
		for _, a := range args {
			if a != "lame" {
				ids = append(ids, p.number(a))
			}
		}
	}
	switch name {
	case "campaign":
		if p.g[ids[0]].promised() {
			p.say("%d is %s, so it does not campaign", ids[0], p.bound(ids[0]))
		}
		p.g[ids[0]].Campaign()
	case "leader":
		p.quiet = true
		p.g[ids[0]].Campaign()
		p.pump()
		p.quiet = false
		token, _ := p.g[ids[0]].LeaseUntil()
		p.say("%d serves under token %d", ids[0], token)
	case "successors":
		p.successors(p.g[ids[0]])
	case "confirm":
		token, _ := p.g[ids[0]].LeaseUntil()
		p.round++
		p.g[ids[0]].Confirm(token, p.round)
	case "mark", "lift", "marked":
		p.moment(name, ids[0], Round{Token: 1, Number: ids[1]})
	case "stall", "go-on":
		p.g[ids[0]].SetStalled(name == "stall")
	case "tick":
		p.tick(int(ids[0]))
	case "show":
		p.show()
	case "commit":
		p.commit(p.number(args[0]), args[1])
	case "read":
		p.read(args[0])
	case "hand-over":
		if !p.g[ids[0]].HandOver(ring.ReplicaID(ids[1])) {
			p.say("%d has no token", ids[0])
		}
	case "transfer":
		p.g[ids[0]].TransferLeader(ring.ReplicaID(ids[1]))
	case "decline":
		p.g[ids[0]].Decline()
	case "truncate":
		noErr(p.t, p.disk[ids[0]].Compact(p.g[ids[0]].Applied()))
	case "start":
		p.newDisk(ids[0])
		p.start(ids[0], 0, true)
	case "restart":
		p.lame[ids[0]] = slices.Contains(args, "lame")
		p.start(ids[0], p.g[ids[0]].Applied(), false)
		p.leads[ids[0]] = false
	case "ring":
		p.ring(args)
	default:
		p.way(name, ids)
	}
}

// way changes how messages travel and what disks store.
func (p *player) way(name string, ids []uint64) {
	switch name {
	case "cut", "join":
		for _, id := range ids {
			p.cut[id] = name == "cut"
		}
	case "delay":
		p.slow[link{ids[0], ids[1]}] = nil
	case "arrive":
		l := link{ids[0], ids[1]}
		waiting := p.slow[l]
		delete(p.slow, l)
		for _, arrive := range waiting {
			arrive()
		}
	case "stick":
		p.stuck[ids[0]] = nil
	case "sync":
		tasks := p.stuck[ids[0]]
		delete(p.stuck, ids[0])
		for _, m := range tasks {
			p.store(ids[0], m)
		}
	default:
		p.t.Fatalf("no command is called %q", name)
	}
}

func (p *player) moment(command string, id uint64, r Round) {
	g := p.g[id]
	switch command {
	case "mark":
		if at, ok := g.Mark(p.now, r); ok {
			p.say("%d holds at entry %d, after batch %d of token %d", id, at.Index, at.Fence.Seq,
				at.Fence.Token)
		} else {
			p.say("%d takes no mark", id)
		}
	case "lift":
		g.Lift(p.now, r)
	default:
		p.say("the mark is %s", [...]string{MarkVoid: "void", MarkHeld: "held",
			MarkConfirmed: "confirmed",
			MarkLifted:    "lifted, and waits for a majority"}[g.MarkState(r)])
	}
}

func (p *player) commit(id uint64, write string) {
	k, v, _ := strings.Cut(write, "=")
	token, _ := p.g[id].LeaseUntil()
	if err := p.g[id].Commit(token, put(k, v)); err != nil {
		p.say("%v", err)
	}
}

// bound explains why a replica will not help any candidate.
func (p *player) bound(id uint64) string {
	if p.now < p.g[id].promise.quiet {
		return "quiet"
	}
	return "promised"
}

func (p *player) successors(g *Group) {
	now, later := g.Filled(), "the others are silent or decline"
	if g.MayFindSuccessor() {
		later = "another one may be able to soon"
	}
	if len(now) > 0 {
		p.say("%v could take over now", now)
	} else {
		p.say("nobody could take over now, and %s", later)
	}
	if f, ok := g.Facts(); ok {
		p.say("in the next ring %v may vote, and lead", f.Filled)
	}
}

func (p *player) read(key string) {
	for _, id := range p.ids() {
		if v, ok := p.kv[id][key]; ok {
			p.say("%d has %s=%s", id, key, v)
		} else {
			p.say("%d has no %s", id, key)
		}
	}
}

func (p *player) ring(args []string) {
	target := Target{Epoch: ring.Epoch(p.number(args[0]))}
	hears := p.ids()
	for _, a := range args[1:] {
		if id, ok := strings.CutPrefix(a, "+"); ok {
			target.Learners = append(target.Learners, ring.ReplicaID(p.number(id)))
		} else if id, ok := strings.CutPrefix(a, "@"); ok {
			hears = []uint64{p.number(id)}
		} else {
			target.Voters = append(target.Voters, ring.ReplicaID(p.number(a)))
		}
	}
	for _, id := range hears {
		p.g[id].SetEpoch(target.Epoch)
		p.g[id].SetTarget(target)
	}
}

func (p *player) show() {
	for _, id := range p.ids() {
		g := p.g[id]
		line := fmt.Sprintf("%d knows no leader", id)
		switch {
		case g.Leads():
			line = fmt.Sprintf("%d leads", id)
		case g.Leader() != 0:
			line = fmt.Sprintf("%d follows %d", id, g.Leader())
		}
		line += fmt.Sprintf(" in term %d", g.Term())
		if token, until := g.LeaseUntil(); token != 0 && until > p.now {
			line += fmt.Sprintf(", with token %d and a lease for %v", token,
				(until - p.now).Round(time.Millisecond))
		} else if token != 0 {
			line += fmt.Sprintf(", with token %d and no lease", token)
		}
		switch {
		case p.now < g.promise.quiet:
			line += fmt.Sprintf(", and is quiet for %v", g.promise.quiet-p.now)
		case p.now < g.promise.until:
			line += fmt.Sprintf(", and is promised to %d for %v", g.promise.leader,
				g.promise.until-p.now)
		}
		p.say("%s", line)
	}
}

// The player is the cluster's observer.

func (p *player) outputs(id uint64, o *Output) {
	if g := p.g[id]; p.leads[id] != g.Leads() {
		p.leads[id] = g.Leads()
		if g.Leads() {
			p.say("%d leads in term %d", id, g.Term())
		} else {
			p.say("%d leads no more", id)
		}
	}
	for _, e := range slices.Concat(o.Lost, o.Events) {
		switch e.Kind {
		case EventLost:
			p.say("%d ends token %d: %s", id, e.Token, e.Reason)
		case EventOpened:
			p.say("%d serves under token %d", id, e.Token)
		case EventApplied:
			p.say("%d acknowledges batch %d of token %d", id, e.Pos, e.Token)
		case EventConfirmed:
			p.say("%d still leads, a majority says", id)
		}
	}
	for _, a := range o.Apply {
		if a.Conf != nil && p.g[id].Leads() {
			p.say("%s", votersOf(a.Conf))
		}
	}
	if err := p.g[id].Err(); err != nil {
		p.say("%d halts: %v", id, err)
	}
}

func votersOf(c *raftpb.ConfState) string {
	s := fmt.Sprintf("%v vote", c.GetVoters())
	if out := c.GetVotersOutgoing(); len(out) > 0 {
		s = fmt.Sprintf("%v and %v decide together, by a majority of each", c.GetVoters(), out)
	}
	if l := slices.Concat(c.GetLearners(), c.GetLearnersNext()); len(l) > 0 {
		s += fmt.Sprintf("; learners %v", l)
	}
	return s
}

func (p *player) sends(m *raftpb.Message) {
	from, to := m.GetFrom(), m.GetTo()
	switch m.GetType() {
	case raftpb.MsgVote:
		p.say("%d asks %d for its vote in term %d", from, to, m.GetTerm())
	case raftpb.MsgVoteResp, raftpb.MsgPreVoteResp:
		if m.GetReject() {
			p.say("%d refuses %d its vote", from, to)
		} else if m.GetType() == raftpb.MsgVoteResp {
			p.say("%d votes for %d", from, to)
		}
	case raftpb.MsgTimeoutNow:
		p.say("%d calls on %d to campaign", from, to)
	case raftpb.MsgSnap:
		p.say("%d sends %d a snapshot of all up to entry %d", from, to,
			m.GetSnapshot().GetMetadata().GetIndex())
	}
}

func (p *player) takes(m *raftpb.Message, held bool) {
	if held {
		p.say("%d is %s: the request of %d waits", m.GetTo(), p.bound(m.GetTo()), m.GetFrom())
	}
}

func (p *player) asks(x Ping) {
	if x.Kind == PingCommitted {
		p.say("%d tells %d that entry %d of term %d is committed", x.From, x.To, x.Number, x.Term)
	}
}
