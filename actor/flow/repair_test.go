package flow_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/flow/runs"
)

var errNo = actor.Fail("no", "declined")

func (r *run) repair(q runs.Repair) {
	r.t.Helper()
	r.try(runs.RepairMethod, q, true)
}

func (r *run) wantRefusal(q runs.Repair, text string) {
	r.t.Helper()
	err := r.Call(r.t.Context(), runs.RepairMethod, q, nil)
	if !named(err, "cannot-repair") || !strings.Contains(err.Error(), text) {
		r.t.Fatalf("%+v: %v; want a refusal with %q", q, err, text)
	}
}

// failRefundTwice raises an alert when its compensation fails.
func failRefundTwice(r *run, f *flow.Flow) error {
	f.Undo(func() error { return r.do(f, "release") })
	f.Undo(func() error {
		err := f.Do("refund", func(context.Context) error {
			if r.note("refund") <= 2 {
				return errDown
			}
			return nil
		}, flow.Tries(1))
		if err != nil {
			return errors.Join(err, r.do(f, "alert"))
		}
		return nil
	})
	return r.take(f, "pay", 0, errNo)
}

func TestRetryRunsOnlyTheFailedCompensationStepAgain(t *testing.T) {
	started(t, failRefundTwice, func(r *run) {
		r.repair(runs.Repair{Action: runs.Wake})
		r.after(time.Second, "stuck", "refund", "cannot undo", "pay refund alert")
		r.repair(runs.Repair{Action: runs.Retry})
		r.after(time.Second, "stuck", "refund", "cannot undo", "pay refund alert refund")
		r.Move()
		r.repair(runs.Repair{Action: runs.Retry, IfState: "stuck", IfStep: "refund"})
		r.after(time.Second, "failed", "pay", "declined", "pay refund alert refund refund release")
		r.try(runs.RepairMethod, runs.Repair{Action: runs.Retry}, false)
	})
}

func TestResolveLetsTheOtherCompensationsRun(t *testing.T) {
	started(t, failRefundTwice, func(r *run) {
		r.wantRefusal(runs.Repair{Action: runs.Resolve, Value: "1"}, "leave the value out")
		r.repair(runs.Repair{Action: runs.Resolve})
		r.after(time.Second, "failed", "pay", "declined", "pay refund alert release")
	})
}

func TestRetrySendsAFailedCallAgain(t *testing.T) {
	refundTo := func(key string) code {
		return func(_ *run, f *flow.Flow) error {
			f.Undo(func() error { return f.Call("refund", seller(key), "Add", 5, nil) })
			return errNo
		}
	}
	started(t, refundTo("frozen"), func(r *run) {
		r.repair(runs.Repair{Action: runs.Retry})
		r.after(time.Second, "stuck", "refund", "frozen", "")
		r.release(1, refundTo("ann"))
		r.repair(runs.Repair{Action: runs.Retry})
		r.after(time.Second, "failed", "", "declined", "")
		if r.balance("ann") != 5 {
			r.t.Errorf("the balance is %d", r.balance("ann"))
		}
	})
}

func TestRepairsLeaveHandledFailuresAlone(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		f.Undo(func() error { return errDown })
		f.Undo(func() error { _ = r.take(f, "mail", 0, errNo); return nil })
		return r.take(f, "pay", 0, errNo)
	}, func(r *run) {
		r.wantRefusal(runs.Repair{Action: runs.Resolve}, "deploy code")
		r.repair(runs.Repair{Action: runs.Retry})
		r.after(time.Second, "stuck", "mail", "cannot undo", "pay mail")
	})
}

func TestRepairsOfAStepThatKeepsFailing(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		v, err := flow.Step(f, "get", func(context.Context) (v struct{ B []byte }, _ error) {
			r.note("get")
			return v, errDown
		})
		return errors.Join(err, r.take(f, string(v.B), time.Second, errDown))
	}, func(r *run) {
		r.repair(runs.Repair{Action: runs.Retry})
		r.after(time.Millisecond, "running", "get", "down", "get get")
		for _, value := range []string{"", "{", "7", `{"Misspelt":"aGk="}`} {
			r.wantRefusal(runs.Repair{Action: runs.Resolve, Value: value}, "returns a struct")
		}
		r.wantRefusal(runs.Repair{Action: "skip"}, "unknown action")
		r.wantRefusal(runs.Repair{Action: runs.Retry, Value: "1"}, "only resolve")
		q := runs.Repair{Action: runs.Resolve, IfStep: "get", Value: `{"B":"aGk="}`}
		r.repair(q)
		r.after(time.Millisecond, "running", "hi", "", "get get hi")
		r.try(runs.RepairMethod, q, false)
		r.try(runs.RepairMethod, runs.Repair{Action: runs.Cancel, IfState: "stuck"}, false)
		q = runs.Repair{Action: runs.Resolve, Fail: "no"}
		r.wantRefusal(q, "in progress")
		r.Advance(time.Second)
		r.repair(q)
		r.after(time.Second, "failed", "hi", "an operator", "get get hi")
	})
}

func TestResolveSuppliesALostReplyButDoesNotOvertakeAMessage(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		var page []byte
		err := f.Call("print", seller("slow"), "Print", 300<<10, &page)
		return errors.Join(err, r.do(f, fmt.Sprint(len(page))))
	}, func(r *run) {
		q := runs.Repair{Action: runs.Resolve, Value: `"aGk="`}
		r.wantRefusal(q, "may still take effect")
		r.after(time.Minute, "stuck", "print", "runs resolve", "")
		r.wantRefusal(runs.Repair{Action: runs.Resolve, Fail: "no"}, "has succeeded")
		r.repair(q)
		r.after(time.Second, "done", "", "", "2")
	})
}

func TestUsersNeitherListNorRepairRuns(t *testing.T) {
	started(t, failRefundTwice, func(r *run) {
		ctx := actor.WithCaller(r.t.Context(), actor.Principal{Name: "ann", Role: "admin"})
		_, err := r.Find(ctx, actor.Query{Class: "F", Index: runs.Index})
		if !errors.Is(err, actor.ErrForbidden) {
			r.t.Errorf("Find: %v", err)
		}
		for _, method := range []string{runs.RepairMethod, "Result"} {
			if err := r.Call(ctx, method, nil, nil); !errors.Is(err, actor.ErrUnknownMethod) {
				r.t.Errorf("%s: %v", method, err)
			}
		}
	}, actor.Internal("Status"))
}

func TestResolveActsOnlyOnTheListedStep(t *testing.T) {
	started(t, func(r *run, f *flow.Flow) error {
		f.Undo(func() error {
			return errors.Join(r.take(f, "refund", 0, errNo), r.take(f, "mail", 0, errNo))
		})
		return errNo
	}, func(r *run) {
		q := runs.Repair{Action: runs.Resolve, IfState: "stuck", IfStep: "mail"}
		r.repair(q)
		r.Advance(time.Second)
		r.try(runs.RepairMethod, q, false) // a script repeats it
		r.wantListed(time.Second, "stuck refund")
	})
}

func TestResolveRefusesAnotherStepThanTheStoredOne(t *testing.T) {
	undo := func(first, second string) code {
		return func(r *run, f *flow.Flow) error {
			f.Undo(func() error {
				return errors.Join(r.take(f, first, 0, errNo), r.take(f, second, 0, errNo))
			})
			return errNo
		}
	}
	started(t, undo("refund", "mail"), func(r *run) {
		r.release(1, undo("mail", "refund"))
		r.wantRefusal(runs.Repair{Action: runs.Resolve, IfStep: "mail"}, "runs wake")
		r.repair(runs.Repair{Action: runs.Wake})
		r.wantListed(time.Second, "stuck refund")
		r.repair(runs.Repair{Action: runs.Resolve, IfStep: "refund"})
	})
}
