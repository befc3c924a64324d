package host

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

func TestFullDisksAreNoLimitOfAMethod(t *testing.T) {
	for failure, want := range map[error]int{actor.ErrStorageFull: 1, noSpaceRefusal(actor.ID{}): 0} {
		inWorld(t, Options{}, func(t *testing.T, w *world) {
			w.hooks.do["job"] = func(context.Context, *probe) (string, error) { return "", failure }
			w.declareJob(fixedWhen(actor.At(time.Now().Add(time.Second))), "Do", "job")
			time.Sleep(time.Minute)

			if got := w.h.Failing(time.Hour); len(got) != want {
				t.Errorf("%v: want %d reports, got %+v", failure, want, got)
			}
			if len(w.h.Failing(time.Second)) == 0 {
				t.Errorf("%v: a schedule that keeps failing is not reported", failure)
			}
		})
	}
}

func TestOutageOfTheClusterIsNoFaultOfAConstructor(t *testing.T) {
	outage := fmt.Errorf("cannot read the table of deployments; %w", seam.Blameless{})
	for failure, want := range map[error]int{errors.New("a bug"): 1, outage: 0} {
		inWorld(t, Options{}, func(t *testing.T, w *world) {
			w.hooks.construct = func(context.Context, *actor.State) error { return failure }
			w.hooks.publish()
			w.open(w.l.token+1, true)
			for range constructorTries {
				w.send("k", "Read", nil).fails(actor.ErrConstructor, actor.DidNotRun)
			}

			if got := w.h.Failing(time.Hour); len(got) != want {
				t.Errorf("%v: want %d reports, got %+v", failure, want, got)
			}
		})
	}
}
