package clustertest

import (
	"flag"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/drill"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var (
	drillBinary   = flag.String("drill.binary", "", "the binary to test (default: of this tree)")
	drillPrevious = flag.String("drill.previous", "",
		"the binary to upgrade from (default: the last release)")
	drillSeeds = flag.String("drill.seeds",
		slowtest.Pick("3,4,6,7,11,19,39,93,249", "1-20,93,249,360"),
		"seeds and ranges of them, such as 3,10-19")
	drillSteps   = flag.Int("drill.steps", slowtest.Pick(3, 10), "steps for each seed")
	drillPatient = flag.Bool("drill.patient", slowtest.Pick(true, false),
		"let every outage last until doctor has a symptom, and not only the drawn ones")
	drillLogs = flag.String("drill.logs", "", "a directory for the nodes' logs of failed seeds")
)

func TestDoctorAndItsAdviceHoldInADrill(t *testing.T) {
	slowtest.Step(t, "drill")
	cfg := drill.Config{Binary: *drillBinary, Previous: *drillPrevious, Steps: *drillSteps,
		IsPatient: *drillPatient, LogDir: *drillLogs}
	if cfg.Binary == "" {
		cfg.Binary = buildProgram(t, checkout(t))
	}
	if cfg.Previous == "" {
		cfg.Previous = buildRevision(t, lastRelease)
	}

	flags := []string{"-drill.binary=" + cfg.Binary, "-drill.previous=" + cfg.Previous}
	for _, name := range []string{"drill.seeds", "drill.steps", "drill.patient", "drill.logs",
		"test.parallel", "test.timeout"} {
		flags = append(flags, "-"+name+"="+flag.Lookup(name).Value.String())
	}
	if !cmdtest.Isolate(t, flags...) {
		return
	}
	t.Setenv(shell.InsecureEnv, "1") // the last release knows no flag

	for _, seed := range parseSeeds(t, *drillSeeds) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			t.Parallel()
			drill.Run(t, cfg, seed)
		})
	}
}

func parseSeeds(t *testing.T, list string) (seeds []uint64) {
	parse := func(text string) uint64 {
		seed, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			t.Fatalf("-drill.seeds: %v", err)
		}
		return seed
	}

	for part := range strings.SplitSeq(list, ",") {
		first, last, isRange := strings.Cut(part, "-")
		if !isRange {
			last = first
		}
		for seed := parse(first); seed <= parse(last); seed++ {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}
