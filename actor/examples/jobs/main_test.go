//go:build slow

package main

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
)

func TestRun(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out strings.Builder
	if err := run(ctx, t.TempDir(), &out); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	for _, want := range []string{`mail: done`, `report: done`,
		`hopeless: gave-up: step "work" has no result after attempt 3`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("want %s in\n%s", want, out.String())
		}
	}
}

// A job begins at its time, and one that is slow or fails holds up no other.
func TestJobsInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failed atomic.Bool
		all := classes(func(ctx context.Context, name string) error {
			switch {
			case name == "slow":
				<-ctx.Done()
			case name == "flaky" && !failed.Swap(true):
				return errors.New("not now")
			}
			return ctx.Err()
		})
		q := actortest.New[*Queue](t, all[0], "nightly", actortest.With(all[1]))
		for name, d := range map[string]time.Duration{"slow": 0, "flaky": 0, "later": time.Hour} {
			if err := q.Call(t.Context(), "Add", Job{Name: name, At: time.Now().Add(d)},
				nil); err != nil {
				t.Fatal(err)
			}
		}
		want := func(name, outcome string) {
			t.Helper()
			got, err := actor.Call[string](t.Context(), q, "Done", name)
			if got, _, _ = strings.Cut(got, ":"); got != outcome || err != nil {
				t.Errorf("%s: %q, %v; want %q", name, got, err, outcome)
			}
		}
		q.Advance(2 * time.Second)
		want("flaky", "done")
		q.Move()
		q.Advance(time.Hour - 3*time.Second)
		want("slow", "gave-up")
		want("later", "")
		q.Advance(time.Second)
		want("later", "done")
	})
}
