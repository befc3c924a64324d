//go:build linux

package drill

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// Config is what all seeds share.
type Config struct {
	Binary   string // the program under test
	Previous string // the release before it
	Steps    int
	// IsPatient makes the operator wait for a symptom in every outage, instead of in drawn ones.
	IsPatient bool
	LogDir    string // receives the nodes' logs after a failure; optional
}

// Run runs the steps of one seed on a cluster of its own. It adds a bridge to the network namespace
// of the process, so call cmdtest.Isolate first.
func Run(t *testing.T, cfg Config, seed uint64) {
	w := &world{t: t, cfg: cfg, seed: seed, dir: t.TempDir(), began: time.Now()}
	defer w.reportFailure()

	w.beginStep(0)
	isUpgrading := seed%5 == 1
	if isUpgrading {
		w.cfg.Binary = cfg.Previous
	}
	w.create(pick(w, 3, 4, 3, 1, 3, 4, 5))
	defer w.load.start()()
	if isUpgrading {
		w.cfg.Binary = cfg.Binary
		upgraded := w.machines[:1+w.size/2]
		w.announce("it has begun with the previous release; upgrade %v", upgraded)
		w.roll(upgraded, cfg.Binary)
	}
	w.settle()

	for i := 1; i <= cfg.Steps; i++ {
		w.beginStep(i)
		spare := w.rand.Int()
		w.draw()

		w.settle()
		w.checkLedger()
		w.checkSpare(spare)
		w.logf("passed")
	}
	w.checkLedger()
}

// step is what the drill knows about the current step.
type step struct {
	number     int
	rand       *rand.Rand   // each step has its own, so that timing changes no later draw
	fleetRand  *rand.Rand   // says where one of fleetDraws takes the place of another draw
	madeBefore int          // the machines with higher numbers are new
	safePoint  restorePoint // the newest one before the step

	isPatient       bool // the operator waits for a symptom
	leavesToCluster bool // the operator lets the cluster replace nodes, if the advice offers that

	hasFault   bool // an earlier draw of this step was not planned
	isLastDraw bool
	deleted    []*machine // by a rollout; their logs may explain a failure

	harmed    int // disks that were destroyed, damaged or reverted at once
	lost      int // machines that are gone with their disks
	damagedAt time.Time
	isRewound bool // the draw has restored an earlier point
	wasMixed  bool // nodes have run the previous release

	wasMajorityHarmed bool // before the cluster grew; new machines bring no lost write back
}

// fleetStream makes fleetRand leave the first six steps of the seeds 93, 249 and 360 alone, whose
// draws have found faults.
const fleetStream = 1509518 << 32

func (w *world) beginStep(number int) {
	w.step = step{number: number, madeBefore: w.made, safePoint: w.newestPoint,
		rand:      rand.New(rand.NewPCG(w.seed, uint64(number))),
		fleetRand: rand.New(rand.NewPCG(w.seed^fleetStream, uint64(number)))}
	w.isPatient = w.rand.IntN(3) == 0 || w.cfg.IsPatient
	w.leavesToCluster = w.rand.IntN(3) > 0

	for _, m := range w.machines {
		m.isHarmed = false
		m.rebuilds = m.rebuildCount()
	}
}

// isMajorityHarmed reports whether the step may have destroyed most replicas of a shard.
func (w *world) isMajorityHarmed() bool {
	return w.wasMajorityHarmed || 2*w.harmed > min(w.size, 3)
}

func pick[T any](w *world, from ...T) T { return from[w.rand.IntN(len(from))] }

func (w *world) logf(format string, args ...any) {
	w.t.Helper()
	w.t.Logf("%4.0f s, step %d: %s", time.Since(w.began).Seconds(), w.number,
		fmt.Sprintf(format, args...))
}

// announce records a draw.
func (w *world) announce(format string, args ...any) {
	w.t.Helper()
	text := fmt.Sprintf(format, args...)
	w.drawn = append(w.drawn, fmt.Sprintf("step %d: %s", w.number, text))
	w.logf("DRAW %s", text)
}

func (w *world) failf(format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf("seed %d fails at step %d: %s", w.seed, w.number, fmt.Sprintf(format, args...))
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.failf("%v", err)
	}
}

func (w *world) reportFailure() {
	if !w.t.Failed() {
		return
	}

	for _, m := range slices.Concat(w.machines, w.deleted) {
		log := m.Err.String()
		w.t.Logf("the log of %v at %s ends with:\n%s", m, m.Listen, log[max(0, len(log)-1500):])
		if w.cfg.LogDir != "" {
			path := filepath.Join(w.cfg.LogDir, fmt.Sprintf("seed-%d-%v.log", w.seed, m))
			w.must(os.WriteFile(path, []byte(log), 0o600))
		}
	}
	w.t.Logf("repeat with -drill.seeds=%d -drill.steps=%d -drill.patient=%v\n%s", w.seed, w.number,
		w.cfg.IsPatient, strings.Join(w.drawn, "\n"))
}

// within polls a condition, and reports whether it came to hold.
func within(limit time.Duration, cond func() bool) bool {
	for end := time.Now().Add(limit); !cond(); time.Sleep(500 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}
