//go:build slow

package flow_test

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// operator uses a cluster as the commands do.
type operator struct {
	*nodetest.Cluster
	*run
}

func inCluster(t *testing.T, nodes int, fn code, test func(operator)) {
	synctest.Test(t, func(t *testing.T) {
		r := &run{t: t}
		test(operator{nodetest.StartWithBackup(t, nodes, r.class(1, fn), actor.Define("Seller",
			NewBook)),
			r})
	})
}

func (o operator) do(key, method, arg string) string {
	o.t.Helper()
	reply, err := o.Client().CallJSON(o.t.Context(), "F", key, method, []byte(arg))
	if err != nil {
		o.t.Fatalf("%s: %v", method, err)
	}
	return string(reply)
}

func (o operator) want(d time.Duration, key, status, ran string) {
	o.t.Helper()
	time.Sleep(d)
	if s, got := o.do(key, "Status", ""), strings.Join(o.notes(), " "); !strings.Contains(s,
		status) ||
		got != ran {
		o.t.Fatalf("%s, ran %q; want %s, ran %q", s, got, status, ran)
	}
}

func (o operator) moment() string {
	o.t.Helper()
	moment, err := o.Client().Moment(o.t.Context())
	if err != nil {
		o.t.Fatal(err)
	}
	return moment
}

func (o operator) rewind(moment, as string) {
	o.t.Helper()
	if _, err := o.Client().Rewind(o.t.Context(), "F", "a", moment,
		&client.RewindOptions{As: as}); err != nil {
		o.t.Fatal(err)
	}
}

func TestRewindAndDelete(t *testing.T) {
	var keys []string
	inCluster(t, 1, func(r *run, f *flow.Flow) error {
		var who struct{ Name string }
		return cmp.Or(r.do(f, "a"), f.Sleep("pause", 20*time.Second), f.Wait("ok", time.Hour, &who),
			f.Do("b", func(context.Context) error {
				keys = append(keys, f.Key("b"))
				r.note(who.Name)
				return nil
			}))
	}, func(o operator) {
		o.do("a", "Start", "0")
		o.do("a", "Signal", `{"Name":"ok","Value":{"name":"ann"}}`)
		o.want(time.Second, "a", "pause", "a")
		moment := o.moment()
		o.want(20*time.Second, "a", "done", "a ann")
		o.rewind(moment, "")
		o.want(time.Second, "a", "done", "a ann ann")

		o.rewind(moment, "copy")
		o.want(5*time.Second, "copy", "pause", "a ann ann")
		o.do("copy", "Wake", "")
		o.want(5*time.Second, "copy", "pause", "a ann ann") // a copy is held
		if _, err := ops.At(o.Client(), o.Node(0).Addr()).Resume(o.t.Context(),
			ops.ResumeRequest{Scope: "F/copy"}, nil); err != nil {
			o.t.Fatal(err)
		}
		o.want(time.Second, "copy", "done", "a ann ann ann")

		if err := ops.At(o.Client(), o.Node(0).Addr()).Delete(o.t.Context(),
			ops.DeleteRequest{Object: "F/a"}); err != nil {
			o.t.Fatal(err)
		}
		o.do("a", "Start", "0")
		o.want(21*time.Second, "a", `"ok"`, "a ann ann ann a")
		if keys[0] != keys[1] || keys[0] == keys[2] {
			o.t.Errorf("the keys of a run, of the rewound run and of its copy: %v", keys)
		}
	})
}

// The manual's remedy for a reply that does not come again.
func TestRewindIntoACall(t *testing.T) {
	inCluster(t, 1, func(r *run, f *flow.Flow) error {
		return cmp.Or(f.Call("add", seller("slow"), "Add", 1, nil), r.do(f, "b"))
	}, func(o operator) {
		o.do("a", "Start", "0")
		o.want(time.Second, "a", "add", "")
		moment := o.moment()
		o.want(15*time.Second, "a", "done", "b")
		o.rewind(moment, "")
		o.want(15*time.Second, "a", "add", "b")
		stored, err := ops.At(o.Client(), o.Node(0).Addr()).Storage(o.t.Context(),
			ops.StorageRequest{Object: "F/a", Prefix: "step/add"})
		if err != nil {
			o.t.Fatal(err)
		}
		var s struct{ Tag string }
		if err := actor.Unmarshal(stored.Storage[0].Value, &s); err != nil {
			o.t.Fatal(err)
		}
		o.do("a", "Replied", fmt.Sprintf(`{"Tag":%q}`, s.Tag))
		o.want(time.Second, "a", "done", "b b")
	})
}

// Neither a hand-over nor a rewind waits for all steps of a pass, and a hand-over repeats none.
func TestLongPassGivesWay(t *testing.T) {
	inCluster(t, 3, func(r *run, f *flow.Flow) (err error) {
		for i := range 30 {
			err = r.take(f, fmt.Sprint(i), time.Second, nil)
		}
		return err
	}, func(o operator) {
		moment := o.moment()
		o.do("a", "Start", "0")
		time.Sleep(1500 * time.Millisecond)
		o.Cluster.Move("F", "a")
		time.Sleep(3 * time.Second)
		o.rewind(moment, "")
		ran := o.notes()
		for i, name := range ran {
			if name != fmt.Sprint(i) || len(ran) > 20 {
				o.t.Fatalf("ran %v", ran)
			}
		}
		o.want(5*time.Second, "a", `"State":""`, strings.Join(ran, " "))
	})
}

func TestSignalInJSON(t *testing.T) {
	inCluster(t, 1, func(r *run, f *flow.Flow) error {
		var got []byte
		if err := cmp.Or(f.Wait("e", time.Hour, &got), f.Sleep("pause", time.Second)); err != nil {
			return err
		}
		return r.do(f, string(got))
	}, func(o operator) {
		o.do("a", "Start", "0")
		time.Sleep(time.Second)
		bad := o.do("a", "TrySignal", `{"Name":"e","Value":"no base64"}`)
		good := o.do("a", "TrySignal", `{"name":"e","value":"aGk="}`)
		if bad != "false" || good != "true" {
			o.t.Errorf("the bad event counts: %s; the good one: %s", bad, good)
		}
		o.want(2*time.Second, "a", "done", "hi")
	})
}

func TestResultInJSON(t *testing.T) {
	inCluster(t, 1, returnAfter(time.Second, map[int][]byte{7: {255}}, nil), func(o operator) {
		o.do("a", "Start", "0")
		if got := o.do("a", "Result", ""); !strings.Contains(got, `"Value":{"7":"/w=="}`) {
			o.t.Error(got)
		}
	})
}

func TestInspectShowsTheEntryOfTheRunningStep(t *testing.T) {
	inCluster(t, 1, func(r *run, f *flow.Flow) error {
		return cmp.Or(r.do(f, "quick"), r.take(f, "slow", 10*time.Second, nil))
	}, func(o operator) {
		o.do("a", "Start", "0")
		o.want(time.Second, "a", "slow", "quick slow")
		got, err := ops.At(o.Client(), o.Node(0).Addr()).Inspect(o.t.Context(), "F/a")
		if err != nil || len(got.Indexes) != 1 ||
			!strings.Contains(string(got.Indexes[0].Value), "slow") {
			o.t.Errorf("%+v, %v", got, err)
		}
	})
}

func TestRestartedCopyWaitsForResume(t *testing.T) {
	inCluster(t, 1, payAndShip, func(o operator) {
		o.do("a", "Start", "0")
		o.want(time.Second, "a", "failed", "pay ship")
		o.rewind(o.moment(), "copy")
		o.do("copy", "Repair", `{"action":"restart","from":"ship"}`)
		o.want(time.Minute, "copy", "running", "pay ship")
		if _, err := ops.At(o.Client(), o.Node(0).Addr()).Resume(o.t.Context(),
			ops.ResumeRequest{Scope: "F/copy"}, nil); err != nil {
			o.t.Fatal(err)
		}
		o.want(time.Second, "copy", "done", "pay ship ship")
		o.want(0, "a", "failed", "pay ship ship")
	})
}
