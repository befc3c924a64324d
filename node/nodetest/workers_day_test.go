package nodetest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/internal/day"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// countingEngine is the engine of a gateway that runs no code.
type countingEngine struct {
	deploy.Engine
	meter traffic.Meter
}

func (e *countingEngine) Keep([]*program.Program) {}

func (e *countingEngine) Traffic() *traffic.Meter { return &e.meter }

func TestTheDayOfAWorkerOutlastsRestarts(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		c := (&nodetest.Workers{}).Start(t, 3)
		mustDeploy(t, c, roomProject(1, ""), 100)
		q := day.Query{Worker: "chat", From: day.SlotAt(time.Now()), Step: day.Slots}
		read := func() (day.Events, []string) {
			t.Helper()
			time.Sleep(5 * time.Second)
			sum, err := day.Read(t.Context(), c.Client(), q)
			if err != nil || len(sum.Rows) != 1 {
				t.Fatalf("got %+v, %v", sum, err)
			}
			return sum.Rows[0].Events, sum.Silent
		}
		gateway, engine := deploy.NewFollower(nil), new(countingEngine)
		gateway.SetEngine(engine)
		go gateway.Run(t.Context(), c.Client())
		serve := func() {
			engine.meter.Count(&program.Program{Worker: "chat"}, traffic.Request, time.Second, true)
		}
		want := func(requests, others uint64) {
			t.Helper()
			if e, silent := read(); e.Requests.Errors != requests || e.Others.Events != others ||
				len(silent) > 0 {
				t.Errorf("got %+v without %v, want %d requests and %d others", e, silent, requests,
					others)
			}
		}
		for i := range 20 { // each is a constructor and a call
			wantRoom(t, c, fmt.Sprint(i), 1, 1)
		}
		serve()
		want(1, 40)

		for i := range 3 {
			c.Stop(i)
		}
		time.Sleep(5 * time.Second)
		serve() // while no node runs
		time.Sleep(5 * time.Second)
		c.Restart(0, 1, 2)
		c.Settle()
		want(2, 40)

		time.Sleep(time.Minute)
		dead := c.Node(2).ID().String()
		c.Kill(2)
		if _, silent := read(); fmt.Sprint(silent) != "["+dead+"]" {
			t.Errorf("%v are silent, want %s", silent, dead)
		}
		c.Restart(2)
		c.Settle()
		want(2, 40)
	})
}
