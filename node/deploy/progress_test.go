package deploy

import (
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

type progressEngine struct {
	Engine
	all map[string]program.Progress
}

func (e progressEngine) Progress() map[string]program.Progress { return e.all }

func TestProgressAddsUpTheLatestReportOfEachNode(t *testing.T) {
	var table plan.Table
	applyChange(t, &table, "chat", 1500)
	applyChange(t, &table, "shop", 0)
	var all reports
	r := &response{Table: &table}
	poll := func(process string, counted map[string]program.Progress) {
		t.Helper()
		sent := &request{Report: &plan.Report{Process: process}}
		if counted != nil {
			f := NewFollower(nil)
			f.SetEngine(progressEngine{all: counted})
			f.view.Store(newView(&table, nil))
			sent.Progress = f.reportProgress()
		}
		b, _ := actor.Marshal(sent)
		q, err := decode[request](b)
		if err != nil {
			t.Fatal(err)
		}
		all.note(q.Report, q.Traffic)
		all.noteProgress(q.Report, q.Progress)
		r.Reports = append(r.Reports, *q.Report)
	}
	cut := map[program.Remedy]uint64{program.RemedyDelay: 3}
	poll("a", map[string]program.Progress{"chat": {Older: 9}})
	poll("a", map[string]program.Progress{"chat": {Older: 1, CutOff: cut}})
	poll("b", map[string]program.Progress{"chat": {Older: 2, CutOff: cut}, "gone": {Older: 5}})
	poll("idle", map[string]program.Progress{})
	poll("gateway on x", nil)
	r.Progress = all.sumProgress()
	o := newOverview(r)
	for worker, want := range map[string]string{
		"chat": "{{deferred 1.5} close 3 [{max_delay 6 " + program.RemedyDelay.Advise() + "}]}",
		"shop": "{{immediate 0} close 0 []}",
	} {
		if got := fmt.Sprint(o.DescribeUpdates(worker)); got != want {
			t.Errorf("%s: got %s, want %s", worker, got, want)
		}
	}
}
