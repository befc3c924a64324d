package nodetest_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
)

// An object that only Autostart has touched is imported. For one that has run since, the test
// follows each of doctor's remedies.
func TestImportIntoAClusterWithAutostart(t *testing.T) {
	t.Parallel()
	const file = `{"object":"Courier/auto","storage":[{"key":"log","value":[1]}]}` + "\n" +
		`{"object":"Courier/b","storage":[],"schedules":[{"name":"s","method":"Hear","arg":3,` +
		`"cron":"0 8 * * *","next":"1999-01-01T08:00:00Z"}]}`
	for name, c := range map[string]struct {
		existing ops.Existing
		log      int
	}{"untouched": {ops.Refuse, 1}, "--replace": {ops.Replace, 1},
		"--skip-existing": {ops.Skip, 2}} {
		runInBubble(t, name, func(t *testing.T) {
			class, _ := courierClass("Courier", 99, actor.Autostart("auto"))
			to := nodetest.StartSmall(t, nil, class)
			time.Sleep(3 * time.Second)
			if exportText(t, to) == "" {
				t.Fatal("Autostart has stored nothing")
			}
			if c.existing != ops.Refuse {
				runErrand(t, to, "sender", errand{To: courierID("auto"), Numbers: []int{2}})
				wantLog(t, to, "auto", 2)
				importText(t, to, file, ops.Refuse, false)
				if advice := readImportAdvice(t, to); !strings.Contains(advice, name) {
					t.Errorf("doctor advises %q", advice)
				}
			}
			if n := importText(t, to, file, c.existing, false); n.Failed+n.Held > 0 {
				t.Fatalf("%+v", n)
			}
			wantLog(t, to, "auto", c.log)
			wantLog(t, to, "b", 3)
			if left := readImportAdvice(t, to); left != "" {
				t.Error(left)
			}
		})
	}
}

func TestImportReplacesTheDatabaseOfAnAutostart(t *testing.T) {
	t.Parallel()
	class := actor.Define("Courier", func(ctx context.Context, s *actor.State) (*courier, error) {
		_, err := sqlite.Open(ctx, s, "CREATE TABLE t (v); INSERT INTO t VALUES (random())")
		return &courier{s: s}, err
	}, actor.Autostart("auto"))
	synctest.Test(t, func(t *testing.T) {
		from, to := nodetest.StartSmall(t, nil, class), nodetest.StartSmall(t, nil, class)
		time.Sleep(3 * time.Second)
		file, own := exportText(t, from), exportText(t, to)
		n := importText(t, to, file, ops.Refuse, false)
		if got := exportText(t, to); got != file || got == own {
			t.Errorf("%+v: the cluster has %.200s", n, got)
		}
	})
}

// readImportAdvice returns what doctor advises about an import, or "".
func readImportAdvice(t *testing.T, c *nodetest.Cluster) string {
	time.Sleep(2 * time.Second) // virtual: the last survey ages
	h, err := operator(c).Health(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range h.Findings {
		if f.Cause == "import" {
			return f.Advice
		}
	}
	return ""
}
