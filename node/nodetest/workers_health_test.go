package nodetest_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// findings returns the problems that node 0 sees, one a line, each after its cause.
func findings(t *testing.T, c *nodetest.Cluster) (text string) {
	t.Helper()
	time.Sleep(5 * time.Second) // until the last survey is too old
	h, err := ops.At(c.Client(), c.Node(0).Addr()).Health(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range h.Findings {
		if !x.Note {
			text += x.Cause + ": " + x.Problem + "\n"
		}
	}
	return text
}

func wantFindings(t *testing.T, c *nodetest.Cluster, want string) {
	t.Helper()
	if got := findings(t, c); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestDoctorNamesNodesWithoutWorkers: the node that has lost the flag was started last, so as an
// update it would look like the one that all others should follow.
func TestDoctorNamesNodesWithoutWorkers(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		w := &nodetest.Workers{Without: map[string]bool{}}
		c := w.Start(t, 2)
		mustDeploy(t, c, roomProject(1, ""), 100)
		wantFindings(t, c, "")
		for _, i := range []int{1, 0} {
			w.Without[c.Node(i).Addr()] = true
			c.Stop(i)
			c.Restart(i)
			time.Sleep(time.Minute) // no Settle: shards stay with the node that can serve them
			if i == 1 {
				wantFindings(t, c, "workers-flag: node "+c.Node(1).ID().String()+
					" runs without --workers, unlike the others\n")
			}
		}
		wantFindings(t, c, "workers-flag: Workers are deployed, but no node has --workers\n")
	})
}

func TestDoctorNamesANodeThatCannotFollow(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		c := (&nodetest.Workers{}).Start(t, 3)
		mustDeploy(t, c, roomProject(1, ""), 100)
		c.Kill(1)
		c.Kill(2)
		time.Sleep(time.Minute)
		got := findings(t, c)
		if !strings.Contains(got, "workers-behind: ") || !strings.Contains(got, "deployment 1") {
			t.Errorf("got %q", got)
		}
		c.Restart(1, 2)
		c.Settle()
		time.Sleep(time.Minute)
		wantFindings(t, c, "")
	})
}

func TestDoctorNamesAVersionThatDoesNotLoad(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := (&nodetest.Workers{}).Start(t, 1)
		late := "if (Date.now() > " + time.Now().Add(time.Minute).Format(`Date.parse("`+
			time.RFC3339+`")`) + `) throw new Error("private")`
		mustDeploy(t, c, roomProject(1, late), 100)
		_, err := deploy.Deploy(t.Context(), c.Client(), roomProject(2, "throw 1"),
			deploy.Options{})
		wantRefusal(t, err, "cannot load")
		wantFindings(t, c, "") // that version does not run

		time.Sleep(2 * time.Minute)
		wantRefusal(t, c.Client().Object("Room", "a").Call(t.Context(), "add", nil, nil), "private")
		got := findings(t, c)
		if !strings.HasPrefix(got, "workers-broken: ") ||
			!strings.HasSuffix(got, " of chat does not load\n") || strings.Contains(got,
			"private") {
			t.Errorf("got %q", got)
		}
		mustDeploy(t, c, roomProject(3, ""), 100)
		wantFindings(t, c, "")
	})
}
