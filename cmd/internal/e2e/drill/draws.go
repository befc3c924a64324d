//go:build linux

package drill

import (
	"os"
	"slices"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// A draw is something that operators or platforms do. It knows no remedy, and expects no finding.
type draw struct {
	apply            func(*world)
	minSize, maxSize int
	// isPlanned says that an operator begins it only in a healthy cluster. It must then succeed.
	isPlanned bool
}

var draws = []draw{
	{scaleIn, 4, 5, true},
	{deployBrokenCode, 1, 5, true},
	{restoreCluster, 1, 5, true},
	{takeOver, 1, 5, true},
	{rollBackAndUpgrade, 1, 5, true},
	{scaleOut, 1, 4, false},
	{replaceMachines, 3, 5, false},
	{keepAway, 1, 5, false},
	{bootFromImages, 1, 5, false},
	{cloneMachine, 3, 4, false},
	{reuseAddress, 3, 5, false},
	{fillDisks, 1, 5, false},
	{damageDisk, 1, 5, false},
	{failReadsBriefly, 1, 5, false},
	{loseBucket, 1, 5, false},
}

// draw applies one or two draws. The second comes before the cluster has recovered from the first.
func (w *world) draw() {
	count := pick(w, 1, 1, 2)
	for i := range count {
		possible := func(all []draw) []draw {
			return slices.DeleteFunc(slices.Clone(all), func(d draw) bool {
				return w.size < d.minSize || w.size > d.maxSize || d.isPlanned && i > 0
			})
		}
		d := pick(w, possible(draws)...)
		if fleet := possible(fleetDraws); w.fleetRand.IntN(3) == 0 && len(fleet) > 0 {
			d = pick(w, fleet...)
		}

		w.isLastDraw = i == count-1
		d.apply(w)
		w.hasFault = !d.isPlanned
	}
}

// victims draws at most n machines. It spares the previous release, whose faults are known.
func (w *world) victims(n int) []*machine {
	all := w.where(func(m *machine) bool { return m.Binary == w.cfg.Binary })
	w.rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(n, len(all))]
}

func scaleOut(w *world) {
	w.wasMajorityHarmed = w.isMajorityHarmed()
	w.size = min(max(3, w.size+pick(w, 1, 1, 2)), 5)
	w.announce("scale out to %d", w.size)
	for len(w.machines) < w.size {
		w.add(w.newHost())
	}
}

func scaleIn(w *world) {
	m := w.victims(1)[0]
	w.announce("scale in: %v leaves", m)
	w.mustRun("leave", "--server", m.Listen, "--timeout", "2m")
	w.destroy(m)
	w.size--
}

// replaceMachines does what an autoscaling group does. It waits for nothing but /readyz.
func replaceMachines(w *world) {
	old := w.victims(pick(w, 1, 2, 3))
	keepsAddress := pick(w, false, true)
	w.announce("replace %v in turn; at the same addresses: %v", old, keepsAddress)

	w.harmed++
	for i, m := range old {
		w.destroy(m)
		w.lost++
		h := m.host
		if !keepsAddress {
			h = w.newHost()
		}

		fresh := w.add(h)
		switch isLast := i == len(old)-1; {
		case isLast && (w.hasFault || !w.isLastDraw): // its start meets the other fault
		case !w.hasFault:
			w.awaitRollout(fresh)
		case !w.awaitReady(fresh):
			w.logf("the rollout halts beside another fault: %v", fresh.checkReady())
			return
		}
	}
}

func keepAway(w *world) {
	away := w.victims(pick(w, 1, 1, 2))
	how := pick(w, "killed", "stopped", "paused")
	w.announce("keep %v away, %s", away, how)

	for _, m := range away {
		m.isAway = true
		switch how {
		case "killed":
			m.kill()
		case "stopped":
			m.stop()
		case "paused":
			m.Signal(local.PauseSignal)
		}
	}
}

// bootFromImages reverts machines to images of different ages. The newest boots last.
func bootFromImages(w *world) {
	reverted := w.victims(pick(w, 1, w.size))
	w.announce("boot %v from images", reverted)

	var images []string
	for _, m := range reverted {
		images = append(images, w.takeImage(m))
		w.write(3)
	}
	for i, m := range reverted {
		w.applyImage(m, images[i])
		m.isAway = true
		w.harmed++
	}

	last := len(reverted) - 1
	for _, m := range reverted[:last] {
		w.start(m)
	}
	if last > 0 {
		within(30*time.Second, func() bool { return w.load.round() == nil })
		w.write(pick(w, 1, 10))
	}
	w.start(reverted[last])
}

// write runs some rounds of the load, unless they fail.
func (w *world) write(rounds int) {
	for range rounds {
		if w.load.round() != nil {
			return
		}
	}
}

func cloneMachine(w *world) {
	original := w.victims(1)[0]
	clone := w.newMachine(w.newHost())
	w.announce("boot %v from a copy of %v", clone, original)

	w.applyImage(clone, w.takeImage(original))
	original.isHarmed = true // either of the two may count as the copy
	w.machines = append(w.machines, clone)
	w.size++
	w.start(clone)
}

func reuseAddress(w *world) {
	m := w.victims(1)[0]
	w.announce("reuse the address of %v for an empty node without --join", m)

	w.erase(m)
	w.harmed++
	w.lost++
	m.isStranger = true
	w.start(m)
}

func fillDisks(w *world) {
	full := w.victims(pick(w, 1, w.size))
	w.announce("fill the disks of %v", full)
	for _, m := range full {
		w.fill(m)
	}
}

func damageDisk(w *world) {
	if w.size == 1 && w.isBucketEmptied {
		return // nothing would be left to heal from
	}
	m := w.victims(1)[0]
	pattern := pick(w, "db/*.blob", "db/*.sst", "db/MANIFEST-*", "db/*.log")
	staysAway := pick(w, false, true)
	w.announce("damage %s of %v; it stays away: %v", pattern, m, staysAway)

	w.flush(m)
	m.kill()
	w.corrupt(m, pattern)
	w.harmed++
	m.isAway = true
	if !staysAway {
		w.start(m)
	}
}

// flush restarts a ready node, which moves its write-ahead log to tables and blob files.
func (w *world) flush(m *machine) {
	if !m.isAway && m.isReady() {
		w.restart(m)
		within(20*time.Second, m.isReady)
	}
}

func failReadsBriefly(w *world) {
	failing := w.victims(pick(w, 1, 1, w.size))
	errno := pick(w, "EIO", "ESTALE")
	w.announce("fail reads of %v with %s for some seconds", failing, errno)

	for _, m := range failing {
		defer w.failReads(m, errno)()
	}
	within(10*time.Second, func() bool {
		return !slices.ContainsFunc(failing, func(m *machine) bool { return m.read("DAMAGED") == "" })
	})
}

func deployBrokenCode(w *world) {
	fault := pick(w, "requests throw", "requests get 500", "runs throw")
	w.announce("deploy code whose %s", fault)
	w.deploy(fault)
}

func loseBucket(w *world) {
	if w.isBucketAway {
		return
	}
	// Without the bucket, an old site is beyond anybody's sight, and a lost majority beyond repair.
	isForGood := pick(w, false, true) && !w.isMajorityHarmed() && len(w.oldSite) == 0
	w.announce("lose the bucket; for good: %v", isForGood)

	w.must(os.Rename(w.bucket, w.bucket+".away"))
	w.must(os.MkdirAll(w.bucket, 0o700)) // the empty mount point
	if isForGood {
		w.must(os.RemoveAll(w.bucket + ".away"))
		w.isBucketEmptied = true
	} else {
		w.isBucketAway = true
	}
}

func restoreCluster(w *world) {
	source := pick(w, "the directories", "an earlier point", "an earlier point, on hold")
	w.announce("restore from %s", source)

	flags := w.survivorFlags()
	if source != "the directories" {
		flags = append(w.backupFlags(), "--at", w.safePoint.Name)
		w.isRewound = true
	}
	if source == "an earlier point, on hold" {
		flags = append(flags, "--hold")
	}
	w.besideFollowers(func() { w.restore(flags...) })
}

func takeOver(w *world) {
	hasNewKey := pick(w, false, true)
	w.announce("take over from a running site; with a newer backup key: %v", hasNewKey)
	if hasNewKey {
		w.rotateKey()
	}

	w.besideFollowers(func() {
		first := w.newMachine(w.newHost())
		args := []string{"restore", "--data", first.data(), "--replace", "--yes"}
		w.mustRun(append(args, w.backupFlags()...)...)
		w.isRewound = true
		w.oldSite = w.machines
		w.startSite(first)
	})
}

// rollBackAndUpgrade goes back only while a member still runs the previous release. Afterwards,
// that release refuses the directories.
func rollBackAndUpgrade(w *world) {
	upgraded := w.victims(pick(w, 1, w.size))
	if !w.isMixed() {
		w.announce("restart %v in turn", upgraded)
		w.roll(upgraded, w.cfg.Binary)
		return
	}

	upgraded = w.machines[:pick(w, 1, len(w.machines))]
	w.announce("roll all nodes back, and upgrade %v", upgraded)
	w.roll(w.machines, w.cfg.Previous)
	w.checkLedger()
	w.roll(upgraded, w.cfg.Binary)
}

// roll restarts machines in turn with a binary.
func (w *world) roll(machines []*machine, binary string) {
	w.wasMixed = w.wasMixed || w.isMixed()
	for _, m := range machines {
		m.Binary = binary
		w.restart(m)
		w.mustBeReady(m)
	}
}
