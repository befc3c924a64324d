//go:build mutant

package sim

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

var hitsFlag = flag.Int("sim.hits", 100,
	"seeds to count a mutant's hits in, by the history alone and by all checks")

// mutantSeeds is the number of seeds within which a mutant must be caught. survivorSeeds is the
// number of runs for a mutant that must survive.
const (
	mutantSeeds   = 2000
	survivorSeeds = 60
)

// mutantCase is one weakened protocol. profile directs faults at it if the general mix rarely finds
// it.
type mutantCase struct {
	name     string
	product  string   // the names of the product's mutants, separated by spaces
	own      weakness // of the simulation itself
	profile  Profile
	survives string // the reason why it must not be caught, or ""
	skip     uint64 // seeds that are known to miss it; skipping them only saves time
	by       string // the invariant that must catch it, or "" for any
}

var mutantCases = []mutantCase{
	{name: "no sequence check, drop ignored", product: "shard.NoSeqCheck group.DropIsIgnored"},
	{name: "drop ignored", product: "group.DropIsIgnored",
		survives: "the fence's sequence check refuses what follows a dropped batch, and that " +
			"ends the token"},
	{name: "sequence not reset", product: "shard.SeqNotReset"},
	{name: "no token check", product: "shard.NoTokenCheck"},
	{
		name:    "acquire with stale epoch",
		product: "shard.StaleEpoch group.StaleEpoch",
	},
	{name: "serves before its acquire is applied", product: "group.ServeEarly"},
	{name: "snapshot without fence", product: "group.SnapshotWithoutFence"},
	{name: "Raft's own read lease", product: "group.ReadOnlyLease",
		profile: lateAnswers},
	{name: "acknowledges before fsync", own: ackBeforeSync},
	{name: "wiped disk under the old replica ID", own: wipedRejoins},
	{name: "fence in another batch than the state", own: fenceApart},
	{name: "reply at propose", product: "tenure.ReplyAtPropose"},
	{name: "memory reads not held", product: "tenure.MemoryReadsNotHeld"},
	{name: "no confirming round", product: "tenure.NoConfirm", profile: lateAnswers},
	{name: "older round joined", product: "tenure.JoinEarlierRound", profile: lateAnswers,
		skip: 186},
	{
		name:    "a shard that is paused refuses calls that its events wait for",
		product: "tenure.RefusesAwaited",
		profile: planned,
		skip:    55,
	},
	{name: "token not checked again at release", product: "tenure.StaleRelease"},
	{name: "promise forgotten after a restart", product: "group.ForgetsPromises",
		profile: quickRestarts},
	{name: "promise without term check", product: "group.PromiseWithoutTerm",
		profile: lateRequests},
	{
		name:    "a promise forbids no vote in the present term",
		product: "group.VoteInPresentTerm",
		profile: slowNetworks,
		skip:    141,
	},
	{
		name:    "waiver lifts later promises",
		product: "group.WaiverWithoutNumber",
		profile: lateCalls,
	},
	{
		name:    "Raft's transfer flag waives promises",
		product: "group.TransferWaives",
		profile: lateReads,
	},
	{
		name:    "campaigns while promised",
		product: "group.CampaignWhilePromised",
		profile: lateCalls,
	},
	{
		name:    "late promises revive a lease",
		product: "group.LateAcksCount",
		profile: lateReads,
	},
	{
		name:    "lease not given up on transfer",
		product: "group.LeaseSurvivesTransfer",
		profile: lateReads,
	},
	{name: "lease kept on step-down", product: "group.LeaseKept", profile: cutOwners},
	{
		name:    "configuration of an older ring, proposed and accepted",
		product: "group.StaleTarget group.ConfWithoutEpoch",
		profile: moving,
	},
	{
		name:     "configuration of an older ring, proposed",
		product:  "group.StaleTarget",
		profile:  moving,
		survives: "the fence refuses it",
	},
	{name: "configuration of an older ring, accepted", product: "group.ConfWithoutEpoch",
		profile:  moving,
		survives: "a leader has applied all earlier entries, so it proposes none"},
	{
		name:    "a refused candidate does not say what is committed",
		product: "group.RefusedIsSilent",
		profile: fadingLeaders,
		skip:    35,
	},
	{name: "replica IDs handed out again", product: "ring.ReusedID", profile: moving},
	{name: "end of a log lost, and not noticed", own: noWatermark, profile: tails},
	{name: "a damaged node rebuilds without a sound majority", own: rebuildsAlone,
		profile: damaging, by: "I32"},
	{name: "a damaged node rebuilds after one failed read", own: rebuildsAtOnce,
		profile: damaging, by: "I32"},
	{name: "returns: data is set aside on a minority's word", product: "verdict.Minority",
		profile: turnover, by: "I34"},
	{name: "returns: a voter answers before it has applied its log", own: answersBehind,
		profile: turnover, by: "I34"},
	{name: "returns: remove leaves the entry", own: entryStays, profile: turnover, by: "I34"},
	{name: "returns: a new sequencer forgets the list", own: listUnread, profile: turnover,
		by: "I35"},
	{name: "commit index written apart from its entries", own: commitApart,
		profile: movingAndCrashing},
	{name: "a copy of a directory runs beside it", own: cloneRuns, profile: copying},
	{name: "Raft forwards proposals",
		product: "group.Forwarding", own: sendsProposals,
		survives: "the fence knows what a superseded owner proposed, whoever brings it"},
	{name: "a replaced leader acts as one until Ready", product: "group.StaleRole",
		profile: batchedPauses, by: "replica works"},
	{name: "record of an idempotent call in another batch", own: dedupApart},
	{name: "snapshot without records of idempotent calls", own: snapshotNoDedup},
	{name: "alarm removed before its handler's writes", own: alarmFirst},
	{name: "an owner does not read its unflushed writes", own: earlyUnread},
	{name: "merges: a batch of the next entry replaces a write",
		product: "group.MergesAcrossEntries", profile: Profile{Merges: true}, by: "I20"},
	{name: "merges: a write replaces a range that begins at its key",
		product: "group.MergesRanges", profile: Profile{Merges: true}, by: "I20"},
	{name: "handle uses the node's current lease", own: currentLease},
	{
		name:    "sockets: messages lost at the end of a tenure are not reported",
		product: "subscription.TrustsEnd",
		profile: sockets,
	},
	{
		name:    "sockets: parts are not repeated after a broken connection",
		product: "subscription.NoReplay",
		profile: sockets,
	},
	{name: "moments: no hold", product: "group.NoHold", profile: busyMoments, by: "I22"},
	{name: "moments: a hold that timed out counts", product: "group.ExpiredHoldCounts",
		profile: busyMoments, by: "I22"},
	{name: "moments: no request for promises", product: "group.LiftWithoutPromises",
		profile: staleMarks, by: "I22"},
	{name: "moments: a second mark replaces the first", product: "group.SecondMark",
		profile: busyMoments, by: "I22"},
	{name: "moments: a late mark counts", product: "moment.LateMarkCounts",
		profile: busyMoments, by: "I22"},
	{name: "moments: a refused batch is copied", product: "replica.CopiesRefused",
		profile: busyMoments, by: "I23"},
	{name: "moments: no end of a hold", product: "group.EndlessHold", profile: busyMoments,
		by: "I24"},

	{name: "slow: a sick leader keeps its shards", product: "group.SickKeepsLead",
		profile: slowdowns, by: "I29"},
	{name: "slow: elections have a fixed time", product: "group.FixedElectionTime",
		profile: pairs, by: "I31"},
	{name: "slow: heartbeats wait behind appends", own: oneLane, profile: slowdowns,
		skip: 8, by: "I29"},
	{name: "slow: a promise proves a change that it has overtaken",
		product: "group.OvertakingProvesConf", profile: overtakenChanges, by: "I30"},
	{name: "slow: late copies of promises revive a lease", product: "group.LateAcksCount",
		profile: overtakenLeases, by: "I9"},
	{name: "slow: an overtaken waiver lifts later promises",
		product: "group.WaiverWithoutNumber", profile: overtakenLeases, by: "I9"},

	{name: "work: a delivery leaves before its batch is applied",
		product: "post.LeavesAtSubmit", profile: workMoments, by: "I22"},
	{name: "work: an answer from a receipt is not held", own: receiptNotHeld,
		profile: workMoments, by: "I22"},
	{name: "work: an answer to Find is not held", product: "tenure.ReadNotHeld",
		profile: workMoments, by: "I22"},
	{name: "work: a message is numbered when it is sent",
		product: "post.KeepsNumber", own: numberedAtSend, profile: working,
		by: "I25"},
	{name: "work: a span covers a waiting message", product: "post.CoversWaiting",
		profile: working, by: "I25"},
	{name: "work: a receipt in a batch of its own", own: receiptApart, profile: working,
		by: "I25"},
	{name: "work: a message leaves before the last has a result", product: "post.Overtakes",
		profile: working, by: "I25"},
	{name: "work: a bundle goes on after a failure", own: bundleGoesOn, profile: working,
		by: "I25"},
	{name: "work: a report counts for its whole bundle", product: "post.SettlesAll",
		profile: working, by: "I25"},
	{name: "work: merged pages forget receipts", product: "post.MergeForgets",
		profile: working, by: "I25"},
	{name: "work: a retry without its entry", product: "post.RetryNotIndexed",
		profile: working, by: "I25"},
	{name: "work: a schedule removed in a batch of its own", own: scheduleApart,
		profile: working, by: "I26"},
	{name: "work: a schedule without its entry", product: "work.NextNotIndexed",
		profile: working, by: "I26"},
	{name: "work: an entry that is too early runs a schedule", product: "work.RunsEarly",
		profile: working, by: "I26"},
	{name: "work: only the scheduler checks the expiry", own: lazyExpiry, profile: working,
		by: "I27"},
	{name: "work: an expired object stays in memory", own: expiryInMemory, profile: working,
		by: "I27"},
	{name: "work: the expiry removes the receipts", product: "work.ReceiptsGoAtOnce",
		profile: working, by: "I25"},
	{name: "work: the expiry leaves index entries", product: "work.KeepsEntries",
		profile: working, by: "I27"},
	{name: "limits: a retried method stops at the count", product: "limit.RefusesAtCount",
		profile: workLimits, by: "I28"},
	{name: "limits: a full batch fails", product: "limit.RefusesFullBatch",
		profile: workLimits, by: "I28"},
	{name: "limits: no bound in bytes", product: "limit.Unbounded",
		profile: workLimits, by: "I28"},
	{name: "limits: no room to answer", product: "limit.NoRoomToAnswer",
		profile: workLimits, by: "I28"},
	{name: "limits: a sync under Atomic", product: "limit.SyncsAtomic",
		profile: workLimits, by: "I28"},
	{name: "limits: a sync in a transaction", product: "limit.SyncsTransaction",
		profile: workLimits, by: "I28"},
	{name: "limits: no room for a transaction", product: "limit.NoRoomBeforeTransaction",
		profile: workLimits, by: "I28"},
	{name: "limits: Atomic keeps writes", product: "limit.AtomicKeeps",
		profile: workLimits, by: "I28"},
	{name: "limits: a refusal keeps writes", product: "limit.RefusalKeeps",
		profile: workLimits, by: "I28"},
	{name: "limits: any error drops writes", product: "limit.OwnErrorDrops",
		profile: workLimits, by: "I28"},
	{name: "parts: folded before the commit", product: "parts.FoldsBeforeCommit",
		profile: largeEvents, by: "I33"},
}

var mutFlag = flag.String("sim.mutant", "", "only mutants whose name contains this")

func TestMutants(t *testing.T) {
	var b strings.Builder
	tw := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintf(tw,
		"mutant\tseeds needed\tcaught by\thits in %d: all checks\thistory alone\tprofile\n",
		*hitsFlag)
	for _, m := range mutantCases {
		if !strings.Contains(m.name, *mutFlag) {
			continue
		}
		row := huntMutant(t, m)
		fmt.Fprintln(tw, row)
		t.Log(row)
	}
	tw.Flush()
	t.Logf("\n%s", b.String())
}

func huntMutant(t *testing.T, m mutantCase) string {
	defer mutants.Enable(t, strings.Fields(m.product)...)()
	mutant = m.own
	defer func() { mutant = 0 }()

	name := m.profile.Name
	if name == "" {
		name = "general"
	}
	if m.survives != "" {
		for seed := uint64(1); seed <= survivorSeeds; seed++ {
			if res := run(t, Config{Seed: seed, Profile: m.profile}); res.Violation != nil {
				t.Errorf("mutant %q must be survived (%s), but seed %d: %v", m.name, m.survives,
					seed, res.Violation)
				break
			}
		}
		return fmt.Sprintf("%s\tsurvived 60\t%s\t–\t–\t%s", m.name, m.survives, name)
	}
	needed, by := 0, ""
	for seed := m.skip + 1; seed <= mutantSeeds; seed++ {
		if res := run(t, Config{Seed: seed, Profile: m.profile}); res.Violation != nil {
			needed, by = int(seed), res.Violation.Invariant
			if !strings.HasPrefix(by, m.by) {
				t.Errorf("mutant %q must break %s, but seed %d: %v", m.name, m.by, seed,
					res.Violation)
			}
			break
		}
	}
	if needed == 0 {
		t.Errorf("mutant %q was not caught in %d seeds", m.name, mutantSeeds)
		return fmt.Sprintf("%s\tnot caught in %d\t\t\t\t%s", m.name, mutantSeeds, name)
	}
	var hits [2]int
	for i, historyOnly := range []bool{false, true} {
		for seed := uint64(1); seed <= uint64(*hitsFlag); seed++ {
			if run(t, Config{Seed: seed, Profile: m.profile,
				HistoryOnly: historyOnly}).Violation != nil {
				hits[i]++
			}
		}
	}
	return fmt.Sprintf("%s\t%d\t%s\t%d\t%d\t%s", m.name, needed, by, hits[0], hits[1], name)
}
