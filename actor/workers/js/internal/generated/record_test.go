package generated

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	engines "github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var record = flag.Bool("generated.record", false,
	"let TestRecordedAnswersAreThoseOfWorkerd write them anew")

// answersFile has a line for each recorded program: its name, and a digest of workerd's answer.
const answersFile = "testdata/answers.txt"

const recordedSeeds = 300

// listRecorded returns the programs that once differed, and those of the first seeds.
func listRecorded(t *testing.T) (names, programs []string) {
	names, _ = filepath.Glob("testdata/kept/*.txt") // the pattern is valid
	for i, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		names[i] = filepath.Base(name)
		programs = append(programs, string(text))
	}

	for seed := range recordedSeeds {
		names = append(names, fmt.Sprint(seed))
		programs = append(programs, generate(seed).String())
	}
	return names, programs
}

// checkRecorded compares the answers of run with the record, or replaces that.
func checkRecorded(t *testing.T, replaces bool, run func([]string) []string) {
	names, programs := listRecorded(t)
	var answers, lines []string
	for some := range slices.Chunk(programs, batchSize) {
		answers = append(answers, run(some)...)
	}
	for i, answer := range answers {
		lines = append(lines, fmt.Sprintf("%s %.4x\n", names[i], sha256.Sum256([]byte(answer))))
	}
	if replaces {
		if err := os.WriteFile(answersFile, []byte(strings.Join(lines, "")), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	text, err := os.ReadFile(answersFile)
	if err != nil {
		t.Fatal(err)
	}
	recorded := slices.Collect(strings.Lines(string(text)))
	for i, line := range lines {
		if !slices.Contains(recorded, line) {
			t.Errorf("program %s has another answer than the recorded one:\n%s", names[i], answers[i])
		}
	}
}

func TestProgramsAnswerAsRecorded(t *testing.T) {
	checkRecorded(t, false, func(programs []string) []string {
		return runHere(t, engines.Engine(os.Getenv("RINGFENCE_TEST_ENGINE")), programs)
	})
}

func TestRecordedAnswersAreThoseOfWorkerd(t *testing.T) {
	slowtest.Step(t, "generated")
	if *npm == "" {
		t.Skip("it needs -generated.npm")
	}
	checkRecorded(t, *record, func(programs []string) []string { return runInWorkerd(t, programs) })
}
