package nodetest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestManyWorkersOutliveEachNode(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		c := new(nodetest.Workers).Start(t, 3)
		var classes []string
		for i := range slowtest.Pick(36, 257) {
			u := roomProject(i, "")
			u.Worker = fmt.Sprint("chat-pr-", i)
			r, err := deploy.Deploy(t.Context(), c.Client(), u,
				deploy.Options{Hosts: []string{u.Worker + ".test"}})
			if err != nil {
				t.Fatal(err)
			}
			classes = append(classes, r.Classes["Room"])
		}

		for i := range 3 { // one of them owns the table
			c.Kill(i)
			mustDeploy(t, c, roomProject(i, ""), 100)
			c.Restart(i)
			time.Sleep(10 * time.Second) // virtual
		}

		for i, class := range classes {
			got, err := actor.Call[roomState](t.Context(), c.Client().Object(class, "a"), "add", nil)
			if err != nil || got != (roomState{i, 1}) {
				t.Fatalf("%s: got %+v, %v", class, got, err)
			}
		}
	})
}
