//go:build linux

package drill

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

// named returns the machines that the advice is about.
func (j *judge) named(s *subject) []*machine {
	if s.exited != nil {
		return []*machine{s.exited}
	}
	return j.machinesOf(s.finding.Nodes)
}

// each acts on some machines, and reports whether there were any.
func each(machines []*machine, act func(*machine)) bool {
	for _, m := range machines {
		act(m)
	}
	return len(machines) > 0
}

func wait(*judge, *subject) bool { return false }

// startNamed starts nodes, unless the operator may and does leave them to the cluster.
func startNamed(j *judge, s *subject) bool {
	if j.leavesToCluster && strings.Contains(s.finding.Advice, "or the cluster will replace") &&
		j.outage == nil {
		return false
	}
	named := j.named(s)
	return each(j.where(func(m *machine) bool { return j.isDown(m) && slices.Contains(named, m) }),
		j.start)
}

func startAll(j *judge, _ *subject) bool { return each(j.where(j.isDown), j.start) }

// isDown reports whether a member is worth a start.
func (j *judge) isDown(m *machine) bool {
	return !m.isStranger && (m.isAway || m.hasGivenUp() && m.lastExit.Before(j.lastAction))
}

func restartNamed(j *judge, s *subject) bool { return each(j.named(s), j.restartInTurn) }

func (j *judge) restartInTurn(m *machine) {
	j.restart(m)
	within(repeatTime, m.isReady)
}

func finishUpdate(j *judge, _ *subject) bool {
	old := j.where(func(m *machine) bool { return m.Binary != j.cfg.Binary })
	return each(old, func(m *machine) {
		m.Binary = j.cfg.Binary
		j.restartInTurn(m)
	})
}

// removeNamed removes members whose disks are gone.
func removeNamed(j *judge, s *subject) (hasActed bool) {
	for _, n := range j.directory().Nodes {
		mayReturn := func(m *machine) bool { return m.Listen == n.Addr && (m.isAway || j.isCut(m)) }
		if j.lost == 0 || !slices.Contains(s.finding.Nodes, n.ID) ||
			slices.ContainsFunc(j.machines, mayReturn) {
			continue
		}

		if _, err := j.ask("remove", n.ID, "--timeout", "10s"); err != nil {
			j.logf("%v", err)
		} else {
			hasActed = true
		}
	}
	return hasActed
}

func (j *judge) rejoin(m *machine) {
	j.erase(m)
	j.lost++
	j.start(m)
}

func joinAsNew(j *judge, s *subject) bool { return each(j.named(s), j.rejoin) }

func joinAsNewIfServed(j *judge, s *subject) bool {
	return j.load.round() == nil && joinAsNew(j, s)
}

// replaceDiverged saves what a node has, and lets it join as a new one.
func replaceDiverged(j *judge, s *subject) bool {
	if !j.isOnlyDiverged(s) {
		return false
	}

	return each(j.named(s), func(m *machine) {
		if !j.isMajorityHarmed() && !m.isHarmed {
			j.failf("%v is intact, but shall give up its directory: %s", m, s)
		}
		_, err := j.ask("verify")
		j.logf("verify ends with: %.200v", err)

		m.stop()
		args := []string{"restore", "--data", j.t.TempDir(), "--survivors", m.data()}
		j.mustRun(append(args, strings.Fields(s.match[1])...)...)
		j.rejoin(m)
		removeNamed(j, s)
	})
}

// isOnlyDiverged reports whether all other members are ready, and none has the same advice.
func (j *judge) isOnlyDiverged(s *subject) bool {
	var others []string
	for _, n := range j.directory().Nodes {
		if !slices.Contains(s.finding.Nodes, n.ID) {
			others = append(others, n.Addr)
		}
	}

	isUnready := func(m *machine) bool { return slices.Contains(others, m.Listen) && !m.isReady() }
	isAlike := func(f ops.Finding) bool {
		return strings.Contains(f.Advice, s.match[0]) && !slices.Equal(f.Nodes, s.finding.Nodes)
	}
	return !slices.ContainsFunc(j.machines, isUnready) &&
		!slices.ContainsFunc(j.report.Findings, isAlike)
}

func restoreIfSeveralDiverge(j *judge, s *subject) bool {
	return !j.isOnlyDiverged(s) && restoreIfLost(j, s)
}

// removeDead makes room for a node that was refused. While no dead member can be removed, a start
// is futile, and would keep the operator from ever turning to doctor's advice.
func removeDead(j *judge, s *subject) bool {
	hasDead, hasRemoved := false, false
	for _, f := range j.report.Findings {
		if strings.Contains(f.Problem, "not answer") {
			hasDead = true
			hasRemoved = removeNamed(j, &subject{finding: f}) || hasRemoved
		}
	}
	if hasDead && !hasRemoved {
		return false
	}

	j.start(s.exited)
	return true
}

func stopOldSite(j *judge, _ *subject) bool {
	return slices.ContainsFunc(j.oldSite, (*machine).Runs) && each(j.oldSite, (*machine).kill)
}

func joinStrangers(j *judge, _ *subject) bool {
	return each(j.where(func(m *machine) bool { return m.isStranger }), j.rejoin)
}

// evictStrangers stops the other cluster. The platform then has machines to spare, which join.
func evictStrangers(j *judge, s *subject) bool {
	hasStopped := joinStrangers(j, s)
	return startAll(j, s) || hasStopped
}

func dropStrangeSeeds(j *judge, s *subject) bool {
	return each(j.named(s), func(m *machine) {
		m.isPicky = true
		j.start(m)
	})
}

// openFirewall repairs the links, once the nodes have had time to show what they do without them.
func openFirewall(j *judge, _ *subject) bool {
	if len(j.cut) == 0 || time.Since(j.brokenAt) < visitTime+2*callTime {
		return false
	}
	j.repairLinks()
	return true
}

// repairSurroundings looks only at the machines that the advice names.
func repairSurroundings(j *judge, s *subject) bool {
	hasUpstream := func(m *machine) bool { return !m.host.lacksUpstream }
	return each(slices.DeleteFunc(j.named(s), hasUpstream), j.repairUpstream)
}

func freeDisks(j *judge, s *subject) bool {
	named := j.named(s)
	return each(j.where(func(m *machine) bool { return m.isFull && slices.Contains(named, m) }),
		func(m *machine) {
			j.free(m)
			j.start(m)
		})
}

func restoreUnlessRebuilding(j *judge, s *subject) bool {
	isRebuild := func(f ops.Finding) bool { return strings.Contains(f.Problem, "is being rebuilt") }
	if slices.ContainsFunc(j.report.Findings, isRebuild) {
		return false
	}
	j.restoreAsAdvised(s)
	return true
}

// restoreIfLost restores if disks are gone, nothing is left to start or to reconnect, and calls
// still fail. A member behind a broken link is not lost for good.
func restoreIfLost(j *judge, s *subject) bool {
	if max(j.lost, j.harmed) < 2 || time.Since(j.lastAction) < repeatTime ||
		slices.ContainsFunc(j.machines, j.isDown) || len(j.cut) > 0 || j.outage == nil {
		return false
	}
	j.restoreAsAdvised(s)
	return true
}

// restoreAsAdvised fails if the draws gave no reason to stop the whole cluster.
func (j *judge) restoreAsAdvised(s *subject) {
	if !j.isMajorityHarmed() {
		j.failf("the draws have destroyed no majority, but it comes to a restore: %s", s)
	}

	if strings.Contains(s.match[0], "export") {
		_, err := j.ask("export", "--out", filepath.Join(j.t.TempDir(), "export.jsonl"))
		j.logf("the export ends with: %.200v", err) // it saves only what it can
	}

	mountBucket(j, s)
	flags := j.survivorFlags()
	if !j.isBucketEmptied {
		flags = append(flags, j.backupFlags()...)
	}
	j.restore(flags...)
}

func mountBucket(j *judge, _ *subject) bool {
	if !j.isBucketAway {
		return false
	}
	// A mount hides what nodes have written into the mount point meanwhile.
	j.must(os.Rename(j.bucket, filepath.Join(j.newBucket(), "hidden")))
	j.must(os.Rename(j.bucket+".away", j.bucket))
	j.isBucketAway = false
	return true
}

func changeBucket(j *judge, _ *subject) bool {
	j.bucket = j.newBucket()
	j.isBucketAway = false
	j.isBucketEmptied = true
	return each(j.present(), j.restart)
}

// runCommand runs the command that the advice spells out.
func runCommand(j *judge, s *subject) bool {
	args := strings.Fields(s.match[1])
	_, err := j.ask(args...)
	if err != nil && strings.Contains(err.Error(), "pass --yes") {
		_, err = j.ask(append(args, "--yes")...)
	}
	if err != nil {
		j.logf("%v", err)
	}
	return true
}

// rollBackCode undoes a deployment of this step.
func rollBackCode(j *judge, _ *subject) bool {
	if !j.isCodeBroken {
		return false
	}
	_, err := j.ask("rollback", "--name", "drill")
	if err != nil {
		j.logf("%v", err)
	}
	j.isCodeBroken = err != nil
	return true
}
