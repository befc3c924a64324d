//go:build linux

package drill

import (
	"slices"
	"strings"
	"syscall"
)

const (
	leaveOnStop   = "--leave-on-stop"
	refusedReturn = "cannot join the cluster again:"
)

// fleetDraws are about the network, and about machines that come and go.
var fleetDraws = []draw{
	{renameCluster, 3, 5, true},
	{startOldDisks, 3, 4, true},
	{doubleAndHalve, 3, shards / 2, true}, // each member needs a shard
	{breakLinks, 3, 5, false},
	{loseUpstream, 3, 5, false},
}

func breakLinks(w *world) {
	m := w.victims(1)[0]
	others := w.where(func(other *machine) bool { return other != m })
	if pick(w, false, false, true) {
		others = []*machine{pick(w, others...)}
	}
	isOneWay := pick(w, false, false, true)
	w.announce("break the links from %v to %v; in one direction only: %v", m, others, isOneWay)

	for _, other := range others {
		w.breakLink(m.host, other.host)
		if !isOneWay {
			w.breakLink(other.host, m.host)
		}
	}
}

func loseUpstream(w *world) {
	m := w.victims(1)[0]
	isSilent := pick(w, false, true)
	w.announce("take the Worker's upstream from %v; packets vanish silently: %v", m, isSilent)
	w.blockUpstream(m.host, isSilent)
}

func renameCluster(w *world) {
	names := slices.DeleteFunc([]string{"", "shop", "store"},
		func(name string) bool { return name == w.name })
	name := pick(w, names...)
	w.announce("change the cluster's name from %q to %q", w.name, name)

	w.name = name
	for _, m := range w.machines {
		w.restart(m)
		w.awaitRollout(m)
	}
}

// awaitRollout waits as a platform does before it continues. Nobody follows any advice meanwhile.
func (w *world) awaitRollout(m *machine) {
	if !w.awaitReadyFor(m, rolloutTime) {
		w.failf("the rollout halts at %v without another fault: %v", m, m.checkReady())
	}
}

// doubleAndHalve changes the image of a group: it starts new machines, and then deletes the old
// ones. It waits for nothing but /readyz, and for each machine to finish its stop.
func doubleAndHalve(w *world) {
	old := w.victims(w.size)
	batch := pick(w, 1, len(old))
	canLeave := strings.Contains(w.mustRun("node", "--help"), leaveOnStop)
	w.announce("double the machines, and delete %v, %d at a time; with %s: %v", old, batch,
		leaveOnStop, canLeave)

	if canLeave {
		for _, m := range old {
			m.leavesOnStop = true
			w.restart(m)
			w.awaitRollout(m)
		}
	}
	for range old {
		w.add(w.newHost())
	}

	for doomed := range slices.Chunk(old, batch) {
		each(w.machines, w.awaitRollout)
		for _, m := range doomed {
			m.isAway = true
			m.Signal(syscall.SIGTERM)
		}
		w.route()
		if !within(rolloutTime, func() bool { return !slices.ContainsFunc(doomed, (*machine).Runs) }) {
			w.failf("the rollout halts, because %v do not finish their stop", doomed)
		}
		w.deleted = append(w.deleted, doomed...)
		each(doomed, w.destroy)
	}

	if err := w.awaitRound(); err != nil {
		w.failf("all machines passed /readyz before each deletion, but shards are lost: %.300v\n"+
			"doctor: %+v", err, w.doctor().Findings)
	}
}

// startOldDisks replaces machines at their addresses, and starts their disks on other hosts. With
// the flags of another cluster they must stay out, and with their own they must come back.
func startOldDisks(w *world) {
	old := w.victims(pick(w, 1, 1, 2, 3))
	mistakes := []string{"", foreignSeed, foreignSeedAndName}
	if w.name != "" {
		mistakes = append(mistakes, otherName, otherNameAndSeeds, otherNameAlone)
	}
	mistake := pick(w, mistakes...)
	returning := old[:min(len(old), 5-w.size)]
	if pick(w, false, true) && mistake != "" {
		returning = nil
	}
	w.announce("replace the machines of the disks %v, and start those with: %q; then %v with "+
		"their own flags", old, mistake, returning)

	each(old, w.replaceAndKeepDisk)
	if mistake != "" {
		w.startAstray(old, mistake)
	}

	for _, m := range returning {
		w.machines = append(w.machines, m)
		w.size++
		w.start(m)
	}
	for _, m := range returning {
		if !w.awaitReadyFor(m, rolloutTime) || !w.isMember(m) {
			w.failf("%v has its own flags, but does not come back: %v", m, m.checkReady())
		}
	}
}

// The flags with which an old disk must not join its cluster again.
const (
	otherName          = "another name"
	otherNameAndSeeds  = "another name, and each other as seeds"
	otherNameAlone     = "another name, and no seed"
	foreignSeed        = "a seed of another cluster"
	foreignSeedAndName = "a seed of another cluster, and its name"
)

func (w *world) replaceAndKeepDisk(m *machine) {
	m.stop()
	w.machines = w.where(func(other *machine) bool { return other != m })
	w.deleted = append(w.deleted, m)
	w.awaitRollout(w.add(m.host))
	m.moveTo(w.newHost())

	if !within(rolloutTime, func() bool { return len(w.directory().Nodes) == w.size }) {
		w.failf("the rollout does not end: the cluster keeps %v as a member", m)
	}
}

// startAstray wants each old disk to refuse its start, and to keep its data.
func (w *world) startAstray(old []*machine, mistake string) {
	name := "lab"
	if mistake == foreignSeed {
		name = w.name
	}

	var seeds []*machine
	switch mistake {
	case otherName:
		seeds = w.machines
	case otherNameAndSeeds:
		seeds = old
	case foreignSeed, foreignSeedAndName:
		lab := w.newMachine(w.newHost())
		w.launchAs(lab, name, w.newBucket(), nil)
		defer w.erase(lab)
		w.mustBeReady(lab)
		seeds = []*machine{lab}
	}

	rebuilds := map[*machine]string{}
	for _, m := range old {
		rebuilds[m] = m.read("REBUILDS")
		w.launchAs(m, name, w.bucket, seeds)
	}
	for _, m := range old {
		within(startTime, func() bool { return !m.Runs() || w.isMember(m) })
		switch {
		case w.isMember(m):
			w.failf("the old disk %v has joined the cluster, although it has %s", m, mistake)
		case m.Runs():
			w.failf("the old disk %v does not refuse to start with %s", m, mistake)
		case m.Cmd.ProcessState.ExitCode() != 1 || !strings.Contains(m.lastError(), refusedReturn):
			w.failf("the old disk %v ends with %v: %s", m, m.Cmd.ProcessState, m.lastError())
		case m.read("REBUILDS") != rebuilds[m]:
			w.failf("the old disk %v has set its data aside: %s", m, m.read("REBUILDS"))
		}
		w.logf("%v stays out: %s", m, m.lastError())
	}
}
