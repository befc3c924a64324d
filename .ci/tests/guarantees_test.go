package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// guarantees has the tests for each guarantee of the README, by its first words.
var guarantees = map[string][]string{
	"Acknowledged writes survive": {"node/nodetest TestOwnersLosePower",
		"node/nodetest TestAllLosePower", "store TestCrashWhileCommitting"},
	"Writes of an old and a new owner": {"node/nodetest TestCutOwner",
		"node/internal/sim TestSeeds"},
	"A read is never older": {"node/nodetest TestLinearizable",
		"actor/host TestReadAtTheEndOfTheLease"},
	"Every failed call reports": {"node/nodetest TestLinearizable", "actor TestOutcome"},
	"A call with an idempotency key": {"actor/host TestIdempotentKills",
		"transport/client TestIdempotentCallIsRepeated"},
	"All objects can be restored": {"node/nodetest TestMomentsThroughFaults"},
	"A second site takes over": {"node/nodetest TestReplacedClusterStandsDown",
		"store/restore TestStandbyEqualsARestoreAfterAnyCrash"},
	"A [mirror]": {"cmd/internal/backupcmd/mirror TestLargeEventIsWhole",
		"cmd/internal/backupcmd/mirror TestMessagesAreListedUntilTheyRun"},
	"A cluster in three zones": {"node/nodetest TestZoneLosesPower"},
	"Stored data of every release": {"store/shard TestReleasedForm",
		"store/replica TestReleasedFrame", "node/deploy TestStoredFormat", "node TestMetricsNames"},
}

// A user who runs only go test ./... must have seen each guarantee hold.
func TestEachGuaranteeHasQuickTests(t *testing.T) {
	t.Chdir("../..")
	readme, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	tests, err := scanCheckout()
	if err != nil {
		t.Fatal(err)
	}

	_, table, _ := strings.Cut(string(readme), "| guarantee | requires |")
	table, _, _ = strings.Cut(table, "\n\n")
	if rows := strings.Count(table, "\n| "); rows != len(guarantees) {
		t.Errorf("the README has %d guarantees, and %d have tests here", rows, len(guarantees))
	}

	for guarantee, names := range guarantees {
		if !strings.Contains(table, "\n| "+guarantee) {
			t.Errorf("the README has no guarantee %q", guarantee)
		}
		for _, name := range names {
			i := slices.IndexFunc(tests, func(x test) bool { return x.dir+" "+x.name == name })
			if i < 0 || !slices.Contains(tests[i].steps, "test") {
				t.Errorf("%s: %s is not a quick test", guarantee, name)
			}
		}
	}
}

// Likewise for each behaviour that classes may rely on.
func TestEachRowOfConformanceHasAQuickTest(t *testing.T) {
	t.Chdir("../..")
	page, err := os.ReadFile("actor/CONFORMANCE.md")
	if err != nil {
		t.Fatal(err)
	}
	tests, err := scanCheckout()
	if err != nil {
		t.Fatal(err)
	}

	rows := regexp.MustCompile("(?m)^\\| C-.*`Test.*").FindAllString(string(page), -1)
	if len(rows) == 0 {
		t.Fatal("no row names a test")
	}
	for _, row := range rows {
		if !slices.ContainsFunc(tests, func(x test) bool {
			return slices.Contains(x.steps, "test") && strings.Contains(row, "`"+x.name+"`")
		}) {
			t.Errorf("go test ./... runs no test of this row:\n%s", row)
		}
	}
}
