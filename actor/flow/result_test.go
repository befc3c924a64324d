package flow_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/flow"
)

// returnAfter is a flow that sleeps for d, and returns v and err.
func returnAfter(d time.Duration, v any, err error) code {
	return func(_ *run, f *flow.Flow) error {
		return flow.WithResult(func(f *flow.Flow, _ int) (any, error) {
			return v, errors.Join(f.Sleep("nap", d), err)
		})(f, 0)
	}
}

func TestAwaitReturnsTheResultAsSoonAsTheRunEnds(t *testing.T) {
	started(t, returnAfter(62*time.Second, map[int][]byte{7: {255}}, nil), func(r *run) {
		began := time.Now()
		time.AfterFunc(12*time.Second, r.Move)
		for range 2 {
			got, err := flow.Await[map[int][]byte](r.t.Context(), r)
			if d := time.Since(began); string(got[7]) != "\xff" || err != nil || d != 62*time.Second {
				r.t.Fatalf("%v, %v after %v", got, err, d)
			}
			r.Move()
		}
		if _, err := flow.Await[int](r.t.Context(), r); err == nil {
			r.t.Error("a map fits an int")
		}
	})
}

func TestAwaitEndsWithItsContextOrTheFailure(t *testing.T) {
	started(t, returnAfter(time.Minute, 1, errNo), func(r *run) {
		ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
		defer cancel()
		if _, err := flow.Await[int](ctx, r); !errors.Is(err, context.DeadlineExceeded) {
			r.t.Errorf("before the end: %v", err)
		}
		got, err := flow.Await[int](r.t.Context(), r)
		if got != 0 || !errors.Is(err, flow.ErrFailed) || !strings.Contains(err.Error(), "declined") {
			r.t.Errorf("%v, %v", got, err)
		}
	})
}

func TestResultThatCannotBeStoredWaitsForOtherCode(t *testing.T) {
	for _, v := range []any{make(chan int), make([]byte, 128<<10)} {
		started(t, returnAfter(0, v, nil), func(r *run) {
			r.after(0, "stuck", "nap", "cannot store the run's result", "")
			r.release(1, func(_ *run, f *flow.Flow) error { return f.Sleep("nap", 0) })
			if got, err := flow.Await[int](r.t.Context(), r); got != 0 || err != nil {
				r.t.Errorf("%v, %v", got, err)
			}
		})
	}
}
