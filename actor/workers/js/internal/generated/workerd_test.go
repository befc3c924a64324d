package generated

import (
	"flag"
	"slices"
	"testing"

	engines "github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var (
	npm     = flag.String("generated.npm", "", "a folder in which workerd is installed")
	binary  = flag.String("generated.binary", "", "a ringfence to compare, instead of this code")
	first   = flag.Int("generated.first", 1000, "the first seed to compare with workerd")
	count   = flag.Int("generated.count", 200, "how many seeds to compare with workerd")
	shrinks = flag.Int("generated.shrinks", 3, "how many of the differing programs to shrink")
)

const (
	batchSize = 100 // programs in one module
	// workerdRuns is how often a program runs in workerd before another answer counts as wrong. A
	// busy machine can reorder its timers and alarms.
	workerdRuns = 3
)

func listTexts(programs []program) (texts []string) {
	for _, p := range programs {
		texts = append(texts, p.String())
	}
	return texts
}

// difference is a program whose answer here is none that workerd has given.
type difference struct {
	index         int
	engine        engines.Engine
	here, workerd string
}

func (d difference) isOfSameProgram(other difference) bool { return d.index == other.index }

// compare runs programs on both engines, and at most tries times in workerd. It also returns how
// many of their answers workerd has given only in a later run.
func compare(t *testing.T, programs []string, tries int) (differences []difference, varied int) {
	run := runHere
	if *binary != "" {
		run = runInNode
	}
	for _, engine := range []engines.Engine{engines.QuickJS, engines.V8} {
		for i, answer := range run(t, engine, programs) {
			differences = append(differences, difference{index: i, engine: engine, here: answer})
		}
	}
	slices.SortStableFunc(differences, func(a, b difference) int { return a.index - b.index })

	for try := 0; try < tries && len(differences) > 0; try++ {
		var texts []string
		places := map[int]int{}
		for _, d := range differences {
			if _, ok := places[d.index]; !ok {
				places[d.index] = len(texts)
				texts = append(texts, programs[d.index])
			}
		}

		answers, before := runInWorkerd(t, texts), len(differences)
		for i, d := range differences {
			differences[i].workerd = answers[places[d.index]]
		}
		differences = slices.DeleteFunc(differences, func(d difference) bool {
			return d.here == d.workerd
		})
		if try > 0 {
			varied += before - len(differences)
		}
	}
	return differences, varied
}

// shrink returns a program that still differs, and from which no statement can be removed.
func shrink(t *testing.T, p program, d difference) (program, difference) {
	for {
		var candidates []program
		for less := range statement(p).smaller() {
			candidates = append(candidates, program(less))
		}
		slices.SortStableFunc(candidates, func(a, b program) int {
			return len(a.String()) - len(b.String())
		})

		var found []difference
		for some := range slices.Chunk(candidates, batchSize/4) {
			if found, _ = compare(t, listTexts(some), 1); len(found) > 0 {
				p, d = some[found[0].index], found[0]
				break
			}
		}
		if len(found) == 0 {
			return p, d
		}
	}
}

func TestProgramsAnswerAsInWorkerd(t *testing.T) {
	slowtest.Step(t, "generated")
	if *npm == "" {
		t.Skip("it needs -generated.npm")
	}

	var differing, varying int
	for from, end := *first, *first+*count; from < end; from += batchSize {
		var programs []program
		for seed := from; seed < min(from+batchSize, end); seed++ {
			programs = append(programs, generate(seed))
		}

		differences, varied := compare(t, listTexts(programs), workerdRuns)
		varying += varied
		for _, d := range slices.CompactFunc(differences, difference.isOfSameProgram) {
			seed, p := from+d.index, programs[d.index]
			text := ""
			if differing++; differing <= *shrinks {
				p, d = shrink(t, p, d)
				text = p.String()
			}
			t.Errorf("seed %d on %s\n%shere:    %s\nworkerd: %s", seed, d.engine, text, d.here, d.workerd)
		}
	}
	t.Logf("%d programs from seed %d: %d differ, and workerd varied for %d answers", *count, *first,
		differing, varying)
}
