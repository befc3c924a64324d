package sim

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var (
	seedsFlag   = flag.Int("sim.seeds", slowtest.Pick(2, 20), "number of seeds to run")
	firstFlag   = flag.Uint64("sim.first", 1, "first seed")
	seedFlag    = flag.Uint64("sim.seed", 0, "run this seed alone and print every event")
	secondsFlag = flag.Int("sim.seconds", 60, "virtual seconds of a seed")
	shardFlag   = flag.String("sim.shard", "1/1", "run slice i of n of the seeds: `i/n`")
	onlyFlag    = flag.String(
		"sim.only", "",
		"the fault classes to switch on, by their names, with commas between; none: drawn by seed",
	)
	profileFlag = flag.String("sim.profile", "",
		"the profile that directs the faults; none: the general mix")
	storedFlag = flag.Bool("sim.stored", false,
		"no node tells its owners of anything before it is stored")
	mergeFlag = flag.String("sim.merge", "drawn",
		"whether entries omit the writes that they overwrite: on, off, or drawn by seed")
	minimiseFlag = flag.Duration(
		"sim.minimise", 2*time.Minute,
		"how long to look for fewer fault classes with which a seed still fails",
	)
)

// config returns the Config that the flags describe.
func config(t *testing.T, seed uint64) Config {
	c, err := ParseConfig(fmt.Sprintf("%d %d %s %s", seed, *secondsFlag, or(*profileFlag, "-"),
		or(*onlyFlag, "-")))
	if err != nil {
		t.Fatal(err)
	}
	c.Stored = *storedFlag

	switch *mergeFlag {
	case "on":
		c.Profile.Merges = true
	case "drawn":
		c.Profile.Merges = drawMerges(seed)
	case "off":
	default:
		t.Fatalf("-sim.merge=%s: want on, off or drawn", *mergeFlag)
	}
	return c
}

func or(s, otherwise string) string {
	if s == "" {
		return otherwise
	}
	return s
}

// run runs a Config with seeded randomness for Raft, too.
func run(t *testing.T, cfg Config) Result {
	cryptotest.SetGlobalRandom(t, cfg.Seed)
	if cfg.Virtual == 0 {
		cfg.Virtual = time.Duration(*secondsFlag) * time.Second
	}
	return Run(cfg)
}

func TestMain(m *testing.M) {
	debug.SetGCPercent(2000) // a run needs little memory
	os.Exit(m.Run())
}

// commit returns the tested revision, so that a seed can be run again.
func commit() string {
	out, err := exec.Command("git", "describe", "--always", "--dirty", "--abbrev=12").Output()
	if err != nil {
		return "unknown: " + err.Error()
	}
	return strings.TrimSpace(string(out))
}

// report fails the test with everything that is needed to repeat the run: the seed, the commit, the
// first violation, the smallest set of fault classes that still fails, and the command.
func report(t *testing.T, cfg Config, res Result) {
	t.Helper()
	t.Errorf(
		"seed %d at commit %s: %v\nfaults switched on: %v\nagain, every event printed:\n  %s",
		cfg.Seed, commit(), res.Violation, res.On, again(cfg),
	)
	until := time.Now().Add(*minimiseFlag)
	small := Minimise(
		cfg, res.On, 4,
		func(c Config) bool { return time.Now().Before(until) && run(t, c).Violation != nil },
	)
	if small.Profile.Only == res.On {
		t.Error("it does not fail with any class of faults less")
		return
	}
	t.Errorf(
		"it fails too with no more than: %v\n(%v)\n  %s", small.Profile.Only,
		run(t, small).Violation, again(small),
	)
}

func again(c Config) string {
	s := fmt.Sprintf(
		"go test ./node/internal/sim -run TestSeeds -sim.seed=%d -sim.seconds=%.0f", c.Seed,
		max(c.Virtual, time.Duration(*secondsFlag)*time.Second).Seconds(),
	)
	if c.Profile.Name != "" {
		s += " -sim.profile=" + c.Profile.Name
	}
	if c.Stored {
		s += " -sim.stored"
	}
	if c.Profile.Merges {
		s += " -sim.merge=on"
	} else {
		s += " -sim.merge=off"
	}
	if p := Profiles[c.Profile.Name]; c.Profile.Only != p.Only {
		s += fmt.Sprintf(" -sim.only=%q", strings.ReplaceAll(c.Profile.Only.String(), ", ", ","))
	}
	return s
}

// TestCorpus first runs the seeds that once failed. Each line of testdata/corpus.txt has a Config
// and what it found.
func TestCorpus(t *testing.T) {
	slowtest.Step(t, "simulation")
	b, err := os.ReadFile("testdata/corpus.txt")
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for line := range strings.Lines(string(b)) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		n++
		what, found, ok := strings.Cut(line, "#")
		cfg, err := ParseConfig(what)
		if err != nil || !ok {
			t.Fatalf("%q: %v; want seed, seconds, profile, faults # what it found", line, err)
		}
		if res := run(t, cfg); res.Violation != nil {
			t.Errorf("what was mended is broken again (%s):", strings.TrimSpace(found))
			report(t, cfg, res)
		}
	}
	if n == 0 {
		t.Error("the corpus is empty")
	}
}

// failures is the number of failed seeds after which the test stops.
const failures = 3

func TestSeeds(t *testing.T) {
	if *seedFlag != 0 {
		cfg := config(t, *seedFlag)
		cfg.Log = os.Stdout
		res := run(t, cfg)
		t.Logf("hash %016x\n%s", res.Hash, res.Stats.String())
		if res.Violation != nil {
			t.Fatal(res.Violation)
		}
		return
	}
	var slice, of uint64
	if _, err := fmt.Sscanf(*shardFlag, "%d/%d", &slice, &of); err != nil || slice < 1 ||
		slice > of {
		t.Fatalf("-sim.shard=%s: want i/n with 1 ≤ i ≤ n", *shardFlag)
	}
	var sum Stats
	begin, failed := time.Now(), 0
	for seed := *firstFlag; seed < *firstFlag+uint64(*seedsFlag) && failed < failures; seed++ {
		if seed%of != slice-1 {
			continue
		}
		cfg := config(t, seed)
		res := run(t, cfg)
		if res.Violation != nil {
			failed++
			report(t, cfg, res)
		}
		if res.On.Has(wrongMember) {
			checkBlame(t, seed, res)
		}
		sum.Add(&res.Stats)
		if sum.Seeds%100 == 0 {
			fmt.Fprintf(
				os.Stderr, "%d seeds, up to %d, %v: %d failed, %d calls answered\n", sum.Seeds,
				seed, time.Since(begin).Round(time.Second), failed, sum.Acked,
			)
		}
	}
	wall := time.Since(begin)
	t.Logf(
		"%.1f s, %.0f virtual seconds a second\n%s", wall.Seconds(),
		sum.Virtual.Seconds()/wall.Seconds(), sum.String(),
	)
	// Rare events happen in one seed of twenty; the step seeds of .ci/run has 300.
	if zero := sum.Zero(); zero != nil && *profileFlag == "" && *onlyFlag == "" &&
		sum.Seeds >= 200 {
		t.Errorf("never happened, hence not tested: %s", strings.Join(zero, "; "))
	}
}

// TestOneNodeHasABug checks that a majority loses nothing although one node sometimes sends wrong
// messages, and that the others know which one it is.
func TestOneNodeHasABug(t *testing.T) {
	// In seeds 180 and 224, a restarted leader gets a late acknowledgement from a healthy follower.
	for _, seed := range slowtest.Pick([]uint64{180}, []uint64{1, 2, 3, 180, 224}) {
		cfg := Config{Seed: seed, Virtual: time.Minute, Profile: Profiles["wrong-one"]}
		res := run(t, cfg)
		if res.Violation != nil {
			report(t, cfg, res)
		}
		if res.Stats.Faults[wrongMember] == 0 {
			t.Errorf("seed %d: nothing was wrong", seed)
		}
		checkBlame(t, seed, res)
	}
}

// checkBlame checks that messages of the node with the bug were refused, and of no other node.
// `ringfence verify` names nodes by these counts.
func checkBlame(t *testing.T, seed uint64, res Result) {
	t.Helper()
	for machine, n := range res.Wrong {
		if bad := machine == int(seed%3); bad != (n > 0) {
			t.Errorf("seed %d: %d messages of machine %d were refused", seed, n, machine)
		}
	}
}

// TestBatchedInputs checks the protocol while groups get several inputs before each Ready.
func TestBatchedInputs(t *testing.T) {
	slowtest.Only(t)
	for _, p := range []Profile{batched, batchedPauses} {
		for seed := range slowtest.Pick[uint64](1, 8) {
			cfg := Config{Seed: seed + 1, Virtual: 40 * time.Second, Profile: p}
			if res := run(t, cfg); res.Violation != nil {
				report(t, cfg, res)
			}
		}
	}
}

// TestMergedWrites checks that replicas reach the state of all writes from entries that omit some.
func TestMergedWrites(t *testing.T) {
	cfg, err := ParseConfig("merged 1 25 - -")
	if err != nil {
		t.Fatal(err)
	}

	res := run(t, cfg)
	if res.Violation != nil {
		report(t, cfg, res)
	}
	if res.Stats.MergedVersions == 0 {
		t.Error("no version of an object was merged: this test holds nothing")
	}
}

// TestSockets checks what reaches WebSockets while owners die and shards move.
func TestSockets(t *testing.T) {
	var sum Stats
	for seed := uint64(1); seed <= uint64(min(*seedsFlag, 8)); seed++ {
		cfg := Config{Seed: seed, Virtual: 40 * time.Second, Profile: Profiles["sockets"]}
		res := run(t, cfg)
		if res.Violation != nil {
			report(t, cfg, res)
		}
		sum.Add(&res.Stats)
	}
	if sum.Heard < 1000 || sum.Resumed == 0 {
		t.Errorf("%d messages have arrived, and %d sockets were resumed: this test holds nothing",
			sum.Heard, sum.Resumed)
	}
}

// TestMoments checks the moments of a backup while owners die and shards move.
func TestMoments(t *testing.T) {
	var sum Stats
	for _, c := range []struct {
		profile Profile
		seeds   uint64
	}{{moments, slowtest.Pick[uint64](1, 6)}, {busyMoments, slowtest.Pick[uint64](0, 1)},
		{staleMarks, slowtest.Pick[uint64](0, 1)}} {
		for seed := range c.seeds {
			cfg := Config{Seed: seed + 1, Virtual: 40 * time.Second, Profile: c.profile}
			res := run(t, cfg)
			if res.Violation != nil {
				report(t, cfg, res)
			}
			sum.Add(&res.Stats)
		}
	}
	if sum.Moments < 100 || sum.Void == 0 {
		t.Errorf("%d moments, and %d void tries: this test holds nothing", sum.Moments, sum.Void)
	}
}

// TestWork checks messages, schedules, expiry and Find while owners die and shards move.
func TestWork(t *testing.T) {
	var sum Stats
	for _, p := range slowtest.Pick([]Profile{working}, []Profile{working, working, workMoments}) {
		cfg := Config{Seed: uint64(sum.Seeds + 1), Virtual: 30 * time.Second, Profile: p}
		res := run(t, cfg)
		if res.Violation != nil {
			report(t, cfg, res)
		} else if sum.Seeds == 1 && run(t, cfg).Hash != res.Hash {
			t.Errorf("seed %d has other events the second time", cfg.Seed)
		}
		sum.Add(&res.Stats)
	}
	if sum.Bundled == 0 {
		t.Error("no bundle had a second message")
	}
	for i, n := range sum.Work {
		if n == 0 {
			t.Errorf("%s: never happened, hence not tested", workNames[i])
		}
	}
}

func TestSameSeedSameEvents(t *testing.T) {
	slowtest.Only(t)
	var before uint64
	for seed := range uint64(min(*seedsFlag, 20)) {
		cfg := Config{Seed: seed + 1, Virtual: 21 * time.Second}
		cfg.Profile.Moments = seed%2 == 1
		cfg.Profile.Merges = seed%3 == 1
		a, b := run(t, cfg), run(t, cfg)
		if a.Hash != b.Hash {
			t.Fatalf("seed %d: events hash to %016x and to %016x", cfg.Seed, a.Hash, b.Hash)
		}
		if a.Hash == before {
			t.Fatalf("seeds %d and %d: the same events", seed, cfg.Seed)
		}
		before = a.Hash
	}
}

// call is a porcupine operation on one object.
type call struct {
	write        bool
	number, seen uint64
}

var register = porcupine.Model{
	Init: func() any { return uint64(0) },
	Step: func(state, input, _ any) (bool, any) {
		at, c := state.(uint64), input.(call)
		if c.write {
			return c.number == at+1, c.number
		}
		return c.number == at, at
	},
}

// TestPorcupineAgrees checks the same histories with porcupine, which knows nothing of versions.
func TestPorcupineAgrees(t *testing.T) {
	slowtest.Only(t)
	for seed := uint64(1); seed <= uint64(min(*seedsFlag/2, 6)); seed++ {
		res := run(t, Config{Seed: seed, Virtual: 60 * time.Second})
		if res.Violation != nil {
			t.Fatal(res.Violation)
		}
		for object := range res.Chains {
			if !porcupine.CheckOperations(register, history(res, object)) {
				t.Fatalf("seed %d: the history of object %d is not linearizable", seed, object)
			}
		}
	}
}

// history returns an object's calls for porcupine. Calls without an answer that took effect end
// after all others.
func history(res Result, object int) (out []porcupine.Operation) {
	made := map[uint64]uint64{}
	for _, v := range res.Chains[object] {
		made[v.Op] = v.Number
	}
	for i, o := range res.Ops {
		if o.Object != object || o.Echo {
			continue
		}
		p := porcupine.Operation{
			ClientId: i,
			Input:    call{o.Write, o.Number, o.Seen},
			Call:     int64(o.Call),
			Return:   int64(o.Return),
		}
		if o.Outcome != Ran {
			if made[o.ID] == 0 {
				continue
			}
			p.Input, p.Return = call{true, made[o.ID], 0}, int64(time.Hour)
		}
		out = append(out, p)
	}
	return out
}
