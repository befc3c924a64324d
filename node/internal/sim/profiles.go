package sim

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/store/replica/group"
)

// Profile controls the faults and the load of a run. The zero value means the general mix.
type Profile struct {
	Name       string
	Only       Classes       // if not 0, these classes and no others are on
	Never      Classes       // off, even if drawn
	Also       Classes       // on, whatever is drawn
	FaultEvery time.Duration // mean time between discrete faults. Default 1.2 s
	Think      time.Duration // mean pause of a client between calls. Default 40 ms
	Clients    int           // default 4
	Nodes      int           // 0: drawn
	Copies     int           // copies of a shard; 0: drawn
	Timeout    time.Duration // limit after which a client gives a call up. Default 3 s
	Lease      string        // "clock" or "quorum"; "": drawn
	Reads      float64       // additional share of calls that only read memory. Default 0
	Chains     float64       // additional share of calls that call another object. Default 0
	// share of calls to a random node, with the class "wrong ring". Default 0.05
	Wander float64
	// share of events with a pause of up to several election timeouts. Default 0.08
	LongEvents float64
	Sockets    bool // a gateway holds a WebSocket of each object
	Moments    bool // a backup takes one moment after another
	Work       bool // more objects use messages, schedules, expiry and Find
	Limits     bool // tiny limits strike in the middle of their methods
	Large      bool // further objects of Work commit their events in parts
	Fading     bool // the links of a leader fail while it changes its group
	Batched    bool // a group gets several inputs before Ready
	Lanes      bool // links are narrow, and messages overtake the appends that wait
	Pulses     bool // nodes are slow for long, and identify the sick node
	Progress   bool // one slowdown takes the place of those of Lanes and Pulses
	Pairs      bool // slowness meets the loss of an owner, again and again

	// Damage lets the class "end of a log lost" also damage files, which nodes then rebuild.
	Damage bool
	// Turnover replaces machines, and lets nodes return that the cluster has given up.
	Turnover bool
	// Merges lets entries omit the writes that they overwrite. It goes with any profile.
	Merges bool
}

func (p *Profile) fill() {
	if p.FaultEvery == 0 {
		p.FaultEvery = 1200 * time.Millisecond
	}
	if p.Think == 0 {
		p.Think = 40 * time.Millisecond
	}
	if p.Clients == 0 {
		p.Clients = 4
	}
	if p.Timeout == 0 {
		p.Timeout = 3 * time.Second
	}
	if p.Wander == 0 {
		p.Wander = 0.05
	}
	if p.LongEvents == 0 {
		p.LongEvents = 0.08
	}
}

// Profiles has all profiles by name. Mutants and seeds of the corpus name the one that they need.
// The general mix has no name.
var Profiles = byName(
	lateAnswers, lateCalls, lateReads, quickRestarts, lateRequests, lateMessages, slowNetworks,
	cutOwners, moving, movingAndCrashing, copying, tails, changing, planned, wrongOne, sockets,
	fadingLeaders, moments, busyMoments, staleMarks, working, workMoments, batched, batchedPauses,
	slowdowns, sickNodes, overtaking, overtakenLeases, overtakenChanges,
	workLimits, largeEvents, pairs, damaging, turnover,
)

func byName(ps ...Profile) map[string]Profile {
	all := make(map[string]Profile, len(ps))
	for _, p := range ps {
		all[p.Name] = p
	}
	return all
}

var (
	// lateAnswers makes an owner believe that it has just heard from a majority, although that was
	// long ago.
	lateAnswers = Profile{
		Name:       "late-answers",
		Lease:      "quorum",
		Nodes:      3,
		Only:       set(cutEcho, wrongHint),
		FaultEvery: 3 * time.Second,
		Think:      20 * time.Millisecond,
		Clients:    10,
		Timeout:    800 * time.Millisecond,
	}

	lateCalls     = clockLease("late-calls", lateCall)
	lateReads     = manyReads(lateCalls)
	quickRestarts = manyReads(clockLease("quick-restarts", quickRestart))
	lateRequests  = clockLease("late-requests", lateRequest)
	lateMessages  = anySize(
		clockLease("late-messages", cutOne, cutOneWay, cutLink, cutEcho, delay, reorder,
			rawTransfer, clockRate),
	)
	slowNetworks = slowNetwork()
	cutOwners    = clockLease("cuts-and-transfers", rawTransfer, handOver, cutOne, cutOneWay,
		cutEcho, delay)

	// moving moves replicas while leaders change and rings come late.
	moving = Profile{
		Name: "moving",
		Only: set(joinNode, leaveNode, wipe, rawTransfer, wrongHint, cutOne, cutOneWay, crash,
			delay, reorder),
		FaultEvery: 500 * time.Millisecond,
	}

	// movingAndCrashing makes voters crash while their group changes.
	movingAndCrashing = Profile{
		Name:       "moving-and-crashing",
		Only:       set(joinNode, leaveNode, wipe, crashInChange),
		FaultEvery: 2 * time.Second,
	}

	// copying starts copies of directories, in small clusters.
	copying = Profile{
		Name:       "copies",
		Nodes:      3,
		Only:       set(cloneDisk, cutOne, cutOneWay, rawTransfer, delay),
		FaultEvery: 400 * time.Millisecond,
	}

	// tails loses the ends of logs and makes leaders change.
	tails = Profile{
		Name:       "tails",
		Nodes:      3,
		Only:       set(lostTail, rawTransfer, cutOne, crash, powerLoss),
		FaultEvery: 500 * time.Millisecond,
		Think:      10 * time.Millisecond,
	}

	// damaging damages files while nodes crash, lose data in other ways, come, go and are cut off.
	damaging = Profile{
		Name: "damage",
		Only: set(lostTail, wipe, joinNode, leaveNode, crash, powerLoss, cutOne, pause,
			drop, delay, handOver),
		Damage:     true,
		FaultEvery: 500 * time.Millisecond,
		Think:      10 * time.Millisecond,
	}

	// turnover is the general mix with damage, while machines and nodes come and go. It has no
	// trials, because those need the other nodes to be healthy.
	turnover = Profile{
		Name:       "turnover",
		Turnover:   true,
		Damage:     true,
		Nodes:      5,
		Never:      set(absence, plannedMoves),
		FaultEvery: 2 * time.Second,
		Clients:    2,
	}

	// changing takes nodes away for long while groups change, over links of which some are slow.
	changing = Profile{
		Name:       "changing",
		Only:       set(absence, joinNode, leaveNode, slowLinks, twoConnections),
		FaultEvery: 400 * time.Millisecond,
		Think:      10 * time.Millisecond,
	}

	// fadingLeaders leaves the replicas of a group with different parts of a change.
	fadingLeaders = Profile{
		Name:       "fading",
		Copies:     3,
		Only:       set(joinNode, leaveNode, slowLinks),
		FaultEvery: 400 * time.Millisecond,
		Think:      10 * time.Millisecond,
		Fading:     true,
	}

	// planned only moves shards and restarts nodes.
	planned = Profile{
		Name:       "planned",
		Only:       set(plannedMoves),
		FaultEvery: time.Second,
		Think:      20 * time.Millisecond,
		Chains:     0.5,
	}

	// sockets is the general mix, with a gateway that has a WebSocket of each object.
	sockets = Profile{Name: "sockets", Sockets: true}

	// moments is the general mix, with a backup.
	moments = Profile{Name: "moments", Moments: true}

	// busyMoments has many writes between any two marks, and batches that the fence refuses.
	busyMoments = Profile{
		Name:       "busy-moments",
		Moments:    true,
		Nodes:      3,
		Only:       set(strayProposal, handOver, rawTransfer, slowApply),
		Think:      20 * time.Millisecond,
		Clients:    6,
		LongEvents: 0.001,
	}

	// staleMarks lets owners be marked that are replaced and do not know it: their followers'
	// answers come late, and then they are cut off.
	staleMarks = Profile{
		Name:       "stale-marks",
		Moments:    true,
		Lease:      "quorum",
		Nodes:      5,
		Copies:     3,
		Only:       set(cutEcho, wrongHint),
		FaultEvery: 2 * time.Second,
		Think:      20 * time.Millisecond,
		Clients:    10,
		Timeout:    200 * time.Millisecond,
		LongEvents: 0.001,
	}

	// working is the general mix, with objects that use messages, schedules, expiry and Find.
	working = Profile{Name: "work", Work: true, Clients: 1}

	// workLimits is working under tiny limits.
	workLimits = Profile{Name: "work-limits", Work: true, Limits: true, Clients: 1}

	// largeEvents is working with events that are larger than a batch.
	largeEvents = Profile{Name: "large", Work: true, Large: true, Clients: 1}

	// workMoments takes moments of such objects.
	workMoments = Profile{
		Name:    "work-moments",
		Work:    true,
		Moments: true,
		Nodes:   3,
		Only:    set(handOver, slowApply),
		Clients: 1,
	}

	// batched is the general mix with a backup, in which inputs share a Ready.
	batched = Profile{Name: "batched", Batched: true, Moments: true}

	// batchedPauses lets an owner hear of its successor and confirm reads before the same Ready.
	batchedPauses = Profile{
		Name:       "batched-pauses",
		Batched:    true,
		Lease:      "quorum",
		Nodes:      3,
		Only:       set(pause, rawTransfer, handOver),
		FaultEvery: 400 * time.Millisecond,
		LongEvents: 0.001,
		Think:      20 * time.Millisecond,
		Clients:    10,
		Reads:      0.85,
	}

	// slowdowns has something slow in a cluster that is otherwise healthy.
	slowdowns = Profile{
		Name:       "slowdowns",
		Progress:   true,
		Pulses:     true,
		Lanes:      true,
		Only:       set(clockRate),
		LongEvents: 1e-9,
	}

	// pairs has two faults at a time. Its clients wait for as long as slow disks need.
	pairs = Profile{
		Name:       "pairs",
		Pairs:      true,
		Pulses:     true,
		Only:       set(clockRate),
		Timeout:    8 * time.Second,
		Think:      100 * time.Millisecond,
		LongEvents: 1e-9,
	}

	// sickNodes is the general mix, with nodes that are slow for long. It has no planned moves,
	// because a node counts as sick for longer than those wait for a healthy cluster.
	sickNodes = Profile{Name: "sick-nodes", Pulses: true, Lanes: true, Never: set(plannedMoves)}

	// overtaking is the general mix on narrow links.
	overtaking = Profile{Name: "overtaking", Lanes: true, Batched: true}

	// overtakenLeases ends leases in every way while promises and votes overtake appends, and their
	// copies come early or late.
	overtakenLeases = Profile{
		Name:  "overtaken-leases",
		Lanes: true,
		Lease: "clock",
		Only: set(slowLinks, rawTransfer, handOver, lateCall, cutOne, pause, quickRestart,
			clockRate, wrongHint),
		FaultEvery: 500 * time.Millisecond,
		Timeout:    800 * time.Millisecond,
		Reads:      0.6,
		Wander:     0.5,
	}

	// overtakenChanges lets requests for promises overtake the changes of groups.
	overtakenChanges = Profile{
		Name:       "overtaken-changes",
		Lanes:      true,
		Only:       set(joinNode, leaveNode, slowLinks, slowApply, absence),
		FaultEvery: 500 * time.Millisecond,
	}

	// wrongOne is the general mix, with one node that has a bug. It has no planned moves, because
	// their duration is only checked in a healthy cluster.
	wrongOne = Profile{Name: "wrong-one", Never: set(reserved, plannedMoves),
		Also: set(wrongMember)}
)

// clockLease directs faults at leases that rest on promises: owners are cut off right after
// something that ends the lease, calls still reach them, and clients find the new owner soon.
func clockLease(name string, cs ...Class) Profile {
	return Profile{
		Name:       name,
		Lease:      "clock",
		Nodes:      3,
		Only:       set(append(cs, wrongHint)...),
		FaultEvery: 2 * time.Second,
		Think:      8 * time.Millisecond,
		Clients:    10,
		Timeout:    800 * time.Millisecond,
	}
}

// slowNetwork pauses and resumes owners while others are elected over links of which some are slow.
func slowNetwork() Profile {
	return Profile{Name: "slow-networks", Lease: "clock", Only: set(slowLinks, twoConnections,
		pause),
		FaultEvery: 400 * time.Millisecond, Think: 200 * time.Millisecond, Clients: 1}
}

// anySize lets the seed draw the number of nodes.
func anySize(p Profile) Profile {
	p.Nodes = 0
	return p
}

// manyReads makes most calls reads. A write that an old owner cannot propose would end its token.
func manyReads(p Profile) Profile {
	p.Name, p.Reads, p.Wander = p.Name+"-reads", 0.85, 0.5
	return p
}

// ParseConfig parses a line of a corpus. It has the seed, the virtual seconds (0: default), the
// profile (-: general mix), and the active classes of faults with commas between (-: as drawn, or
// as the profile says). The word "merged" before them sets Profile.Merges.
func ParseConfig(line string) (c Config, err error) {
	line, merges := strings.CutPrefix(line, "merged ")
	fields := strings.Fields(line)
	if len(fields) < 4 {
		return c, fmt.Errorf("%d words", len(fields))
	}
	if c.Seed, err = strconv.ParseUint(fields[0], 10, 64); err != nil {
		return c, err
	}
	seconds, err := strconv.Atoi(fields[1])
	if err != nil {
		return c, err
	}
	c.Virtual = time.Duration(seconds) * time.Second
	if fields[2] != "-" {
		p, ok := Profiles[fields[2]]
		if !ok {
			return c, fmt.Errorf("no profile %q; there are: %v", fields[2],
				slices.Sorted(maps.Keys(Profiles)))
		}
		c.Profile = p
	}
	c.Profile.Merges = merges
	if only := strings.Join(fields[3:], " "); only != "-" {
		c.Profile.Only, err = ParseClasses(only)
	}
	return c, err
}

var timing = group.LANTiming
